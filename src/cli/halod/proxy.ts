/**
 * `HTTPS_PROXY` and `NO_PROXY` support. Node 20 has none, and loading `undici` would use most of
 * the daemon's memory target.
 */
import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { request as httpsRequest } from 'node:https';
import { BlockList, isIP, type Socket } from 'node:net';
import { unescape as decode } from 'node:querystring';
import type { Console } from '../../command-line/console.js';
import { UsageError } from '../../command-line/exit-codes.js';
import { isLoopback } from '../../command-line/option-values.js';

const PROXY_VARIABLES = ['https_proxy', 'HTTPS_PROXY', 'all_proxy', 'ALL_PROXY'];

/** The URL's host, without the brackets of an IPv6 address. */
export function hostOf(url: URL): string {
  return url.hostname.replace(/^\[(.*)\]$/, '$1');
}

/** Loopback is always reached directly. */
export function proxyFor(url: URL, environment: Console['environment']): URL | undefined {
  const name = PROXY_VARIABLES.find((one) => environment[one]);
  if (name === undefined || isLoopback(url.hostname)) return undefined;
  const exceptions = (environment['no_proxy'] || environment['NO_PROXY'] || '').toLowerCase();
  if (exceptions.split(/[\s,]+/).some((entry) => isExempt(url, entry))) return undefined;
  const value = environment[name]?.trim() ?? '';
  const text = value.includes('://') ? value : `http://${value}`;
  if (/^https?:/i.test(text) && URL.canParse(text)) return new URL(text);
  throw new UsageError(`${name} must be an http:// or https:// URL`);
}

function isExempt(url: URL, entry: string): boolean {
  const host = hostOf(url);
  if (entry === '*' || entry === host) return true;
  const [, network = '', bits] = /^(.+)\/(\d+)$/.exec(entry) ?? [];
  if (bits !== undefined) return isInNetwork(host, network, Number(bits));
  const name = entry.replace(/^\*?\./, '');
  const forms = [url.hostname, `${url.hostname}:${url.port || 443}`];
  return name !== '' && forms.some((form) => form === name || form.endsWith(`.${name}`));
}

function isInNetwork(host: string, network: string, bits: number): boolean {
  const version = isIP(host);
  if (version === 0 || version !== isIP(network) || bits > (version === 4 ? 32 : 128)) return false;
  const family = version === 4 ? 'ipv4' : 'ipv6';
  const list = new BlockList();
  list.addSubnet(network, bits, family);
  return list.check(host, family);
}

/** Opens a CONNECT tunnel to the server. TLS runs inside it, so the proxy sees no credential. */
export async function openTunnel(proxy: URL, url: URL, signal: AbortSignal): Promise<Socket> {
  const target = `${url.hostname}:${url.port || 443}`;
  const login = Buffer.from(decode(`${proxy.username}:${proxy.password}`)).toString('base64');
  const request = (proxy.protocol === 'https:' ? httpsRequest : httpRequest)({
    host: hostOf(proxy),
    port: proxy.port,
    // Otherwise Node would verify the proxy's certificate against the Host header.
    servername: isIP(hostOf(proxy)) === 0 ? proxy.hostname : '',
    method: 'CONNECT',
    path: target,
    headers: { host: target, ...(proxy.username && { 'proxy-authorization': `Basic ${login}` }) },
    agent: false,
    signal,
  }).end();
  const [{ statusCode }, socket] = (await once(request, 'connect')) as [IncomingMessage, Socket];
  if (statusCode === 200) return socket;
  socket.destroy();
  throw new Error(`the proxy returned ${statusCode}`);
}
