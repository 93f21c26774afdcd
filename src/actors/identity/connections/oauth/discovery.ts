/**
 * Finds an MCP server's authorization server: its challenge or a well-known URL leads to protected
 * resource metadata (RFC 9728), which names the issuer (RFC 8414 or OpenID Connect Discovery).
 */
import { isWebhookAddress } from '../../../../effects/webhook-address.js';
import { parseObject } from '../../../../runtime/json.js';
import { type DeclaredServer, SCOPE, URL_LENGTH_MAX } from '../settings.js';
import { UpstreamError } from './failure.js';
import { guardedRequest, type Reach } from './guarded-request.js';
import type { Authority } from './types.js';

const RESOURCE_PATH = '/.well-known/oauth-protected-resource';
const OAUTH_PATH = '/.well-known/oauth-authorization-server';
const OPENID_PATH = '/.well-known/openid-configuration';
export const OFFLINE_SCOPE = 'offline_access';

const PROBE = {
  method: 'POST',
  headers: { accept: 'application/json, text/event-stream', 'content-type': 'application/json' },
  body: JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'ping' }),
  skipsBody: true,
};

type Metadata = Readonly<Record<string, unknown>>;

/** Rejects with `UpstreamError`. */
export async function discover(reach: Reach): Promise<Authority> {
  const { server } = reach;
  const { challenge } = await guardedRequest(reach, server.url, PROBE);
  const described = await resourceMetadata(reach, parameterOf(challenge, 'resource_metadata'));
  const resource = resourceOf(server, described);
  const metadata = await issuerMetadata(reach, issuerOf(server, described));
  const issuer = metadata['issuer'] as string;
  if (!texts(metadata['code_challenge_methods_supported']).includes('S256')) {
    throw new UpstreamError(`${issuer} does not advertise PKCE with S256`);
  }
  const endpoint = (name: string): string => {
    const url = metadata[`${name}_endpoint`];
    if (isUsable(url, server)) return url;
    throw new UpstreamError(`${issuer} has no https URL as its ${name} endpoint`);
  };
  const optional = (name: string) => (metadata[`${name}_endpoint`] ? endpoint(name) : undefined);
  const offered = parameterOf(challenge, 'scope') ?? texts(described['scopes_supported']).join(' ');
  return {
    issuer,
    authorizationEndpoint: endpoint('authorization'),
    tokenEndpoint: endpoint('token'),
    registrationEndpoint: optional('registration'),
    revocationEndpoint: optional('revocation'),
    sendsIssuer: metadata['authorization_response_iss_parameter_supported'] === true,
    authenticationMethods: ['none', 'client_secret_basic', 'client_secret_post'].filter((method) =>
      texts(metadata['token_endpoint_auth_methods_supported']).includes(method),
    ),
    resource,
    scope: server.scope ?? defaultScope(offered, metadata),
  };
}

/** A server of MCP revision 2025-03-26 has no metadata, and is its own authorization server. */
async function resourceMetadata(reach: Reach, named: string | undefined): Promise<Metadata> {
  const { url } = reach.server;
  const { origin, pathname } = new URL(url);
  const wellKnown = [pathname.replace(/\/$/, ''), ''].map((path) => origin + RESOURCE_PATH + path);
  const found = await firstDocument(reach, named === undefined ? wellKnown : [named]);
  if (found !== undefined) return found;
  if (named === undefined) return { resource: url, authorization_servers: [origin] };
  throw new UpstreamError('the MCP server names resource metadata that does not exist');
}

/** Otherwise one MCP server could obtain tokens that are meant for another. */
function resourceOf(server: DeclaredServer, { resource }: Metadata): string {
  const declared = new URL(server.url);
  const folder = ({ pathname }: URL): string => pathname.replace(/\/?$/, '/');
  if (isUsable(resource, server)) {
    const named = new URL(resource);
    const covers = named.origin === declared.origin && folder(declared).startsWith(folder(named));
    if (covers) return resource;
  }
  throw new UpstreamError(
    `the MCP server’s metadata describes a resource other than ${server.url}`,
  );
}

/** A configured client's secret may go only to the issuer that it belongs to. */
function issuerOf(server: DeclaredServer, described: Metadata): string {
  const issuers = texts(described['authorization_servers']).filter((one) => isUsable(one, server));
  const [first] = issuers;
  if (first === undefined) {
    throw new UpstreamError('the MCP server names no authorization server with an https URL');
  }
  const wanted = server.client?.issuer ?? first;
  const found = issuers.find((one) => isSameIssuer(one, wanted));
  if (found !== undefined) return found;
  throw new UpstreamError(`the MCP server’s issuer is ${first}, but client.issuer is ${wanted}`);
}

/**
 * RFC 8414 §3.3 requires metadata to name the issuer that it was fetched for. Atlassian is reported
 * to break that in two ways, which are accepted where they give no host another's endpoints.
 */
async function issuerMetadata(reach: Reach, issuer: string, mayRefer = true): Promise<Metadata> {
  const { server } = reach;
  const { origin, pathname } = new URL(issuer);
  const path = pathname.replace(/\/$/, '');
  const found = await firstDocument(reach, [
    origin + OAUTH_PATH + path,
    origin + OPENID_PATH + path,
    origin + path + OPENID_PATH,
  ]);
  if (found === undefined) throw new UpstreamError(`${issuer} publishes no OAuth metadata`);
  const named = found['issuer'];
  if (isUsable(named, server)) {
    if (isSameIssuer(named, issuer)) return found;
    // A tenant's metadata names its host.
    const staysOnHost = String(found['token_endpoint']).startsWith(`${origin}/`);
    if (isSameIssuer(named, origin) && staysOnHost) return found;
    // The MCP server could have named that issuer directly. Only the issuer's own metadata counts.
    const isMcpServer = isSameIssuer(issuer, new URL(server.url).origin);
    if (mayRefer && isMcpServer && !server.client) return issuerMetadata(reach, named, false);
  }
  throw new UpstreamError(`the metadata of ${issuer} names another issuer`);
}

async function firstDocument(reach: Reach, urls: readonly string[]): Promise<Metadata | undefined> {
  for (const url of new Set(urls)) {
    const sent = { method: 'GET', headers: { accept: 'application/json' } };
    const { status, text } = await guardedRequest(reach, url, sent);
    if (status >= 500 || status === 429) {
      throw new UpstreamError(`${new URL(url).host} returned status ${status}`);
    }
    const document = status === 200 ? parseObject(text) : undefined;
    if (document !== undefined) return document;
  }
  return undefined;
}

/** Some authorization servers issue a refresh token only for `offline_access`. */
function defaultScope(offered: string, metadata: Metadata): string | undefined {
  if (!SCOPE.test(offered)) return undefined;
  const offline = texts(metadata['scopes_supported']).filter((one) => one === OFFLINE_SCOPE);
  return [...new Set([...offered.split(' '), ...offline])].join(' ');
}

function parameterOf(challenge: string, name: string): string | undefined {
  const match = new RegExp(`(?:^|[\\s,])${name}=(?:"([^"]*)"|([^\\s,"]+))`, 'i').exec(challenge);
  return match?.[1] ?? match?.[2];
}

/** Visible ASCII only, because errors and audit records quote these URLs. */
function isUsable(url: unknown, { privateNetworks }: DeclaredServer): url is string {
  const isText = typeof url === 'string' && url.length <= URL_LENGTH_MAX && /^[!-~]+$/.test(url);
  return isText && isWebhookAddress(url, privateNetworks.length > 0);
}

/** Servers disagree about the slash after a host name. */
function isSameIssuer(one: string, other: string): boolean {
  return new URL(one).href === new URL(other).href;
}

function texts(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((one) => typeof one === 'string') : [];
}
