/** `connections.yaml`: the MCP servers at which each user has their own login. */
import { isIP } from 'node:net';
import { array, defaulted, define, type Infer, object, optional } from 'superstruct';
import { CATALOG_LIMITS } from '#client/catalog.js';
import { isWebhookAddress } from '#delivery/webhook-address.js';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { name, text } from '#runtime/yaml/yaml-values.js';

export const SERVER_NAME = /^\w[\w.-]{0,62}$/;
export const URL_LENGTH_MAX = 2_048;
/** A space-separated list of scopes (RFC 6749 §3.3). */
export const SCOPE = /^(?=.{1,2000}$)[!#-[\]-~]+(?: [!#-[\]-~]+)*$/;

function checked(expected: string, test: (text: string) => boolean) {
  return define<string>(
    expected,
    (one) => (typeof one === 'string' && test(one)) || `must be ${expected}`,
  );
}

const url = checked(
  'an https URL without a user, password or fragment',
  (one) => one.length <= URL_LENGTH_MAX && isWebhookAddress(one, true),
);

const network = checked('an address or a network such as 10.20.0.0/16', (one) => {
  const [, address = '', bits = '0'] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(one) ?? [];
  return isIP(address) !== 0 && Number(bits) <= (isIP(address) === 4 ? 32 : 128);
});

/**
 * A resource identifier. RFC 8707 requires a URI, but Entra ID also accepts an application's ID.
 */
const resource = define<string | false>(
  'a resource',
  (one) =>
    one === false ||
    (typeof one === 'string' && one.length <= URL_LENGTH_MAX && /^[!-~]+$/.test(one)) ||
    'must be an identifier without spaces, such as api://tools, or false',
);

const endpoints = object({
  authorization: url,
  token: url,
  registration: optional(url),
  revocation: optional(url),
});

const client = object({
  id: text(URL_LENGTH_MAX),
  issuer: optional(url),
  secretFile: optional(name),
});

const server = object({
  name: checked('up to 63 letters, digits, dots, hyphens and underscores', (one) =>
    SERVER_NAME.test(one),
  ),
  url,
  scope: optional(checked('scopes separated by single spaces', (one) => SCOPE.test(one))),
  issuer: optional(url),
  endpoints: optional(endpoints),
  resource: optional(resource),
  client: optional(client),
  proxy: optional(
    checked(
      'an http or https URL without a path or credentials',
      (one) => /^https?:\/\/[^\s/?#@]+\/?$/.test(one) && URL.canParse(one),
    ),
  ),
  proxyKeyFile: optional(name),
  privateNetworks: defaulted(array(network), []),
});

const file = object({ servers: defaulted(array(server), []) });

export type DeclaredServer = Infer<typeof server>;

/** The issuer that an administrator has named, in either place. */
export function declaredIssuer({ issuer, client }: DeclaredServer): string | undefined {
  return issuer ?? client?.issuer;
}

/** Compares two issuers as URLs, because servers disagree about the slash after a host name. */
export function isSameIssuer(one: string, other: string): boolean {
  return new URL(one).href === new URL(other).href;
}

/** The declared servers, by name. */
export const connectionsFile: SettingsFile<ReadonlyMap<string, DeclaredServer>> = {
  name: 'connections.yaml',
  onlyGrants: true,
  absent: new Map(),
  read: (yaml) => {
    const read = yaml.read(file);
    if (read === undefined) return undefined;
    if (read.servers.length > CATALOG_LIMITS.mcp) {
      yaml.atPath(['servers'], `list at most ${CATALOG_LIMITS.mcp} servers`);
    }
    const byName = new Map<string, DeclaredServer>();
    for (const [index, written] of read.servers.entries()) {
      const report = (key: string, fault: string) => yaml.atPath(['servers', index, key], fault);
      const { href, protocol } = new URL(written.url);
      if (byName.has(written.name)) report('name', `${written.name} appears twice`);
      if (protocol === 'http:' && written.privateNetworks.length === 0) {
        report('url', 'plain http needs privateNetworks that contain the server');
      }
      if (written.proxyKeyFile && !written.proxy) {
        report('proxyKeyFile', 'proxyKeyFile needs a proxy');
      }
      checkAuthority(written, report);
      byName.set(written.name, { ...written, url: href });
    }
    return byName;
  },
};

function checkAuthority(
  server: DeclaredServer,
  report: (key: string, fault: string) => void,
): void {
  const { issuer, client, endpoints, privateNetworks } = server;
  if (declaredIssuer(server) === undefined) {
    if (client) report('client', 'client needs the issuer that it belongs to');
    if (endpoints) report('endpoints', 'endpoints needs the issuer that they belong to');
  }
  if (issuer && client?.issuer && !isSameIssuer(issuer, client.issuer)) {
    report('issuer', 'issuer and client.issuer differ: remove client.issuer');
  }
  // The scopes then choose the token's audience, so the MCP server must not choose them.
  if (server.resource === false && server.scope === undefined) {
    report('resource', 'resource: false needs a scope');
  }
  if (privateNetworks.length > 0) return;
  const isPlain = (one: string | undefined) => one !== undefined && !isWebhookAddress(one, false);
  const fault = 'plain http needs privateNetworks that contain the issuer';
  if (isPlain(issuer)) report('issuer', fault);
  if (Object.values(endpoints ?? {}).some(isPlain)) report('endpoints', fault);
}
