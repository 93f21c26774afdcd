/** Resolves a tunnel's host once, and connects only to the addresses that passed the check. */
import { lookup } from 'node:dns/promises';
import { connect, isIP, type LookupFunction, type OnReadOpts, type Socket } from 'node:net';

import ipaddr = require('ipaddr.js');

import { Rejection } from '../errors.js';

type Address = ipaddr.IPv4 | ipaddr.IPv6;
/** An address and a prefix length. */
export type Network = readonly [Address, number];

export interface HostAddress {
  readonly address: string;
  readonly family: number;
}

export type Resolver = (host: string) => Promise<readonly HostAddress[]>;

/** The only IPv6 range that is allocated for global unicast. */
const GLOBAL_IPV6 = ipaddr.parseCIDR('2000::/3');

export const systemResolver: Resolver = (host) => lookup(host, { all: true });

/** Reads CIDR notation or a single address; undefined for anything else. */
export function parseNetwork(text: unknown): Network | undefined {
  const [, address = '', bits] = /^([^/]+)(?:\/(\d{1,3}))?$/.exec(String(text)) ?? [];
  const bitsMax = isIP(address) === 4 ? 32 : 128;
  if (isIP(address) === 0 || Number(bits) > bitsMax) return undefined;
  return [ipaddr.parse(address), Number(bits ?? bitsMax)];
}

/** Whether an address is public or in one of the networks. IPv4 inside IPv6 counts as IPv4. */
export function isAllowed(text: string, networks: readonly Network[]): boolean {
  const address = ipaddr.process(text);
  const isIn = ([base, bits]: Network): boolean =>
    base.kind() === address.kind() && address.match(base, bits);
  const isGlobal = address.kind() === 'ipv4' || isIn(GLOBAL_IPV6);
  return (isGlobal && address.range() === 'unicast') || networks.some(isIn);
}

/** The allowed addresses of a host, at least one. Throws `Rejection`. */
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
