/** Resolves a URL's host to allowed IP addresses once, so that they cannot change afterward. */
import { lookup } from 'node:dns/promises';

import ipaddr = require('ipaddr.js');

import { CodedError } from '../runtime/failure.js';

export interface HostAddress {
  readonly address: string;
  readonly family: number;
}

/** Returns all addresses of a host, or rejects with the system's error. */
export type ResolveHost = (host: string) => Promise<readonly HostAddress[]>;

const resolveBySystem: ResolveHost = (host) => lookup(host, { all: true });

/**
 * Resolves one host at a time. Each lookup occupies a thread of the small libuv pool, which file
 * I/O shares, so an unresponsive DNS server must not be able to block them all.
 */
export class HostLookup {
  private last: Promise<unknown> = Promise.resolve();

  constructor(private readonly resolve: ResolveHost = resolveBySystem) {}

  /**
   * Returns at least one address, in resolver order, omitting private ones unless allowed. Rejects
   * with `CodedError` `webhook_unreachable` or `webhook_address_refused`.
   */
  async find(host: string, allowPrivate: boolean): Promise<readonly HostAddress[]> {
    const bare = host.replace(/^\[(.*)\]$/, '$1');
    const pending = this.last.then(() => this.resolve(bare));
    this.last = pending.catch(() => undefined);
    const addresses = await pending.catch((cause: unknown) => {
      throw new CodedError('webhook_unreachable', 'the webhook host was not found', { cause });
    });
    const found = addresses.filter(({ address }) => allowPrivate || isPublic(address));
    if (found.length > 0) return found;
    const message =
      'the webhook host is in a private network, which the configuration does not allow';
    throw new CodedError('webhook_address_refused', message);
  }
}

/**
 * Whether the address is globally routable: not loopback, link-local, private, CGNAT, site-local,
 * reserved, or one of these embedded in IPv6. Uses the RFC 6890 ranges of ipaddr.js.
 */
export function isPublic(address: string): boolean {
  return ipaddr.isValid(address) && ipaddr.process(address).range() === 'unicast';
}
