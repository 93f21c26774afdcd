/**
 * Resolves the host of an egress tunnel, and connects only to its allowed addresses: public ones,
 * and those in `egress.privateNetworks`. The host is resolved once, so that a second DNS response
 * cannot lead to an address that was not checked.
 */
import { lookup } from 'node:dns/promises';
import { connect, isIP, type LookupFunction, type OnReadOpts, type Socket } from 'node:net';

import { isAllowed, type Network } from '#http/outbound/networks.js';
import { Rejection } from '../errors.js';

export interface HostAddress {
  readonly address: string;
  readonly family: number;
}

export type Resolver = (host: string) => Promise<readonly HostAddress[]>;

export const systemResolver: Resolver = (host) => lookup(host, { all: true });

/** Returns the allowed addresses of a host, at least one. Throws `Rejection`. */
export async function allowedAddresses(
  host: string,
  networks: readonly Network[],
  resolve: Resolver,
): Promise<HostAddress[]> {
  const family = isIP(host);
  const all = family === 0 ? await resolve(host).catch(() => []) : [{ address: host, family }];
  if (all.length === 0) throw new Rejection('host_unreachable', `${host} was not found.`);
  const allowed = all.filter(({ address }) => isAllowed(address, networks));
  if (allowed.length > 0) return allowed;
  const message = `${host} has no public address, and none in egress.privateNetworks.`;
  throw new Rejection('address_denied', message);
}

/** Starts connecting, and tries the addresses in turn. */
export function connectTo(
  host: string,
  port: number,
  addresses: HostAddress[],
  onread: OnReadOpts,
): Socket {
  const pinned: LookupFunction = (_host, _options, done) => process.nextTick(done, null, addresses);
  const options = { autoSelectFamily: true, allowHalfOpen: true, noDelay: true };
  return connect({ host, port, lookup: pinned, onread, ...options });
}
