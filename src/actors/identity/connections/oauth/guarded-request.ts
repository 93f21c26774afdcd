/**
 * One request to an address that an MCP server chose. It reaches only public addresses and the
 * server's `privateNetworks`, uses the declared proxy, and follows no redirect.
 */
import { once } from 'node:events';
import { isIP, type LookupFunction } from 'node:net';
import { Client, type Dispatcher } from 'undici';
import { readTextInside, whyUnreadable } from '../../../../command-line/private-file.js';
import type { HostAddress, HostLookup } from '../../../../effects/host-lookup.js';
import { isWebhookAddress } from '../../../../effects/webhook-address.js';
import { isAllowed, isWithin, parseNetwork } from '../../../../http/outbound/networks.js';
import { proxyConnector } from '../../../../http/outbound/proxy-connector.js';
import type { DeclaredServer } from '../settings.js';
import { UpstreamError } from './failure.js';

/** Metadata and token responses have a few kilobytes. */
const RESPONSE_BYTES_MAX = 256 * 1024;

/** How to reach one MCP server and its authorization server, until `signal` aborts. */
export interface Reach {
  readonly server: DeclaredServer;
  readonly filesDir: string | null;
  readonly hosts: Pick<HostLookup, 'find'>;
  readonly signal: AbortSignal;
}

export interface Sent {
  readonly method: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | undefined;
  /** For a response that may never end. */
  readonly skipsBody?: boolean;
}

export interface Received {
  readonly status: number;
  readonly challenge: string;
  readonly text: string;
}

/** Rejects with `UpstreamError`. */
export async function guardedRequest(reach: Reach, address: string, sent: Sent): Promise<Received> {
  if (!isWebhookAddress(address, true)) throw new UpstreamError('a discovered URL is invalid');
  const url = new URL(address);
  const { signal } = reach;
  const { skipsBody, body = null, headers } = sent;
  const connect = await connectorFor(reach, url);
  const client = new Client(url.origin, { connect, maxResponseSize: RESPONSE_BYTES_MAX });
  const exchange = async (): Promise<Received> => {
    const response = await client.request({
      method: sent.method as Dispatcher.HttpMethod,
      path: url.pathname + url.search,
      headers: { 'user-agent': 'halos', ...headers },
      body,
    });
    response.body.on('error', () => undefined);
    const challenge = String(response.headers['www-authenticate'] ?? '');
    const text = skipsBody ? '' : await response.body.text();
    return { status: response.statusCode, challenge, text };
  };
  try {
    return await untilAborted(exchange, signal);
  } catch (error) {
    const code = signal.aborted ? 'timeout' : (error as NodeJS.ErrnoException).code;
    throw new UpstreamError(`the request to ${url.host} failed (${code ?? 'invalid response'})`);
  } finally {
    void client.destroy();
  }
}

/** A file of `--connection-files-dir`. The policy's authors can name no other. */
export async function readNamedFile({ filesDir }: Reach, name: string): Promise<string> {
  if (filesDir === null) throw new UpstreamError(`${name} needs --connection-files-dir`);
  const text = await readTextInside(filesDir, name).catch((error: unknown) => {
    throw new UpstreamError(`${name} cannot be read (${whyUnreadable(error)})`);
  });
  if (/^[ -~]+$/.test(text.trim())) return text.trim();
  throw new UpstreamError(`${name} must be one line of ASCII`);
}

async function connectorFor(
  reach: Reach,
  url: URL,
): Promise<NonNullable<Client.Options['connect']>> {
  const { proxy, proxyKeyFile, privateNetworks } = reach.server;
  const networks = privateNetworks.flatMap((text) => {
    const network = parseNetwork(text);
    return network === undefined ? [] : [network];
  });
  const isSecure = url.protocol === 'https:';
  const all = await addressesOf(reach, url);
  const allowed = all.filter(({ address }) => (isSecure ? isAllowed : isWithin)(address, networks));
  const refused = new UpstreamError(
    isSecure
      ? `${url.host} has an address that is neither public nor in privateNetworks`
      : `${url.host} uses plain http outside privateNetworks`,
  );
  if (proxy !== undefined) {
    // The proxy picks the address, and may be the only one that can resolve public names.
    if (allowed.length < all.length || (all.length === 0 && !isSecure)) throw refused;
    const key = proxyKeyFile === undefined ? null : await readNamedFile(reach, proxyKeyFile);
    return proxyConnector({ url: proxy, key });
  }
  if (all.length === 0) throw new UpstreamError(`${url.hostname} was not found`);
  if (allowed.length === 0) throw refused;
  const lookup: LookupFunction = (_host, _options, done) => process.nextTick(done, null, allowed);
  return { lookup, autoSelectFamily: true };
}

async function addressesOf({ hosts, signal }: Reach, url: URL): Promise<readonly HostAddress[]> {
  const address = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const family = isIP(address);
  if (family !== 0) return [{ address, family }];
  return untilAborted(() => hosts.find(address, true), signal).catch(() => []);
}

async function untilAborted<T>(work: () => Promise<T>, signal: AbortSignal): Promise<T> {
  signal.throwIfAborted();
  const done = new AbortController();
  const aborted = once(signal, 'abort', { signal: done.signal });
  try {
    return await Promise.race([work(), aborted.then(() => Promise.reject(signal.reason))]);
  } finally {
    done.abort();
  }
}
