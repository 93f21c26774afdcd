/** `connections.yaml`: the MCP servers at which each user has their own login. */
import { isIP } from 'node:net';
import { array, defaulted, define, type Infer, object, optional } from 'superstruct';
import { CATALOG_LIMITS } from '../../../client/catalog.js';
import { name, text } from '../../../config/yaml-values.js';
import { isWebhookAddress } from '../../../effects/webhook-address.js';
import type { SettingsFile } from '../../../policy/files/settings-file.js';

export const SERVER_NAME = /^\w[\w.-]{0,62}$/;
export const URL_LENGTH_MAX = 2_048;
/** RFC 6749 §3.3. */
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

const server = object({
  name: checked('up to 63 letters, digits, dots, hyphens and underscores', (one) =>
    SERVER_NAME.test(one),
  ),
  url,
  scope: optional(checked('scopes separated by single spaces', (one) => SCOPE.test(one))),
  client: optional(object({ id: text(URL_LENGTH_MAX), issuer: url, secretFile: optional(name) })),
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

/** By name. */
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
      byName.set(written.name, { ...written, url: href });
    }
    return byName;
  },
};
