/** An HTTP request to addresses that were resolved and validated before. It follows no redirect. */
import type { IncomingMessage, RequestOptions } from 'node:http';
import { request as requestHttps } from 'node:https';
import { isIP, type LookupFunction } from 'node:net';
import { request as requestHttp } from '../runtime/node-http.js';
import type { HostAddress } from './host-lookup.js';

/** How long connecting to one address may take while there is another to try. */
const CONNECT_MAX_MS = 2_000;

/**
 * Uses a new connection to the first address that accepts it, whatever the name resolves to now.
 */
export function sendPinned(
  url: URL,
  addresses: readonly HostAddress[],
  options: Pick<RequestOptions, 'method' | 'headers' | 'signal'>,
  body?: Buffer,
): Promise<IncomingMessage> {
  const isSecure = url.protocol === 'https:';
  const name = url.hostname.replace(/^\[(.*)\]$/, '$1');
  const lookup: LookupFunction = (_host, _options, done) => done(null, [...addresses]);
  const where = {
    ...options,
    host: name,
    lookup,
    autoSelectFamily: true,
    autoSelectFamilyAttemptTimeout: CONNECT_MAX_MS,
    port: url.port || (isSecure ? 443 : 80),
    path: url.pathname + url.search,
    agent: false,
    // Verifies the certificate against the host name, not the IP address.
    ...(isSecure && isIP(name) === 0 ? { servername: name } : {}),
  };
  return new Promise((resolve, reject) => {
    const request = (isSecure ? requestHttps : requestHttp)(where, resolve);
    request.on('error', reject);
    request.end(body);
  });
}
