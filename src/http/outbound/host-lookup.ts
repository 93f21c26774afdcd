/** Resolves a host name once, so that its addresses cannot change after they were checked. */
import { lookup } from 'node:dns/promises';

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

  /** The addresses in resolver order; none if the lookup fails. */
  find(host: string): Promise<readonly HostAddress[]> {
    const pending = this.last.then(() => this.resolve(host)).catch(() => []);
    this.last = pending;
    return pending;
  }
}
