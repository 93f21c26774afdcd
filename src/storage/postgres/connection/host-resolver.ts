/**
 * Resolves the database's host name for each new connection, and bridges a brief DNS failure with
 * the probe's last answer. All replicas share their DNS server, so they would otherwise become
 * unready together while the database is healthy.
 *
 * Only the lookup is replaced: TLS still verifies the host name, and the handshake still identifies
 * the server. An answer always wins over an earlier one, so a new address means a failover.
 *
 * Every error counts as a failure, including "not found", which some system resolvers also return
 * when they cannot reach a DNS server.
 */
import {
  type LookupAddress,
  type LookupAllOptions,
  type LookupOptions,
  lookup as systemLookup,
} from 'node:dns';
import { type LookupFunction, Socket } from 'node:net';
import type pg from 'pg';
import type { Clock } from '#runtime/time/clock.js';
import type { KnownAddresses } from './known-addresses.js';

/** Outlasts a DNS server's restart, and bounds how long a failover can go unnoticed. */
export const ANSWER_AGE_MAX_MS = 60_000;
/** Leaves most of a ping's two seconds for connecting, even if the probe resolves two hosts. */
const LOOKUP_WAIT_MS = 300;

type Addresses = readonly LookupAddress[];

/** The form of `dns.lookup` that returns all addresses. */
export type LookupAll = (
  host: string,
  options: LookupAllOptions,
  done: (error: Error | null, addresses: LookupAddress[]) => void,
) => void;

export interface HostResolverOptions {
  /** Default: the system's resolver. */
  readonly lookup?: LookupAll | undefined;
  readonly known: KnownAddresses;
  readonly clock: Clock;
  /** Stores its answers in `known`. */
  readonly isProbe?: boolean;
}

export class HostResolver {
  /** One lookup per host at a time, because each occupies a thread of the small libuv pool. */
  private readonly pending = new Map<string, Promise<Addresses>>();
  /** Why the last lookup of each host gave no answer. */
  private readonly failures = new Map<string, string>();

  constructor(private readonly options: HostResolverOptions) {}

  /** Why connections use an earlier answer. It never contains the host name. */
  get failure(): string | undefined {
    const [reason] = this.failures.values();
    return reason && `The DNS lookup of the database host failed (${reason}).`;
  }

  /** The configuration, with sockets that resolve their host here. */
  configure(config: pg.ClientConfig): pg.ClientConfig {
    return { ...config, stream: () => socketWith(this.lookup) };
  }

  private readonly lookup: LookupFunction = (host, options, done) => {
    this.resolve(host, options).then(
      (addresses) => {
        const [first] = addresses;
        if (options.all || first === undefined) done(null, [...addresses]);
        else done(null, first.address, first.family);
      },
      (error: NodeJS.ErrnoException) => done(error, []),
    );
  };

  private resolve(host: string, options: LookupOptions): Promise<Addresses> {
    const { known, clock } = this.options;
    const answer = this.pending.get(host) ?? this.query(host, options);
    return new Promise((resolve, reject) => {
      const fallBack = (reason: string): boolean => {
        const last = known.get(host);
        const isRecent = last !== undefined && clock.monotonicMs() - last.atMs < ANSWER_AGE_MAX_MS;
        if (isRecent) {
          this.failures.set(host, reason);
          resolve(last.addresses);
        } else this.failures.delete(host);
        return isRecent;
      };
      const late = `no answer within ${LOOKUP_WAIT_MS} ms`;
      const timer = clock.schedule(() => fallBack(late), LOOKUP_WAIT_MS);
      answer
        .then(resolve, (error: NodeJS.ErrnoException) => {
          if (!fallBack(error.code ?? 'unknown error')) reject(error);
        })
        .finally(() => timer.cancel());
    });
  }

  /** An answer is stored even if it comes too late for its connection. */
  private query(host: string, options: LookupOptions): Promise<Addresses> {
    const { known, clock, isProbe } = this.options;
    const lookup: LookupAll = this.options.lookup ?? systemLookup;
    const answer = new Promise<Addresses>((resolve, reject) => {
      lookup(host, { ...options, all: true }, (error, addresses) => {
        if (error) return reject(error);
        if (isProbe) known.set(host, { addresses, atMs: clock.monotonicMs() });
        this.failures.delete(host);
        resolve(addresses);
      });
    }).finally(() => this.pending.delete(host));
    this.pending.set(host, answer);
    return answer;
  }
}

/** pg calls `connect(port, host)` or `connect(path)`, and neither form takes a lookup function. */
function socketWith(lookup: LookupFunction): Socket {
  const socket = new Socket();
  const connect = socket.connect.bind(socket);
  return Object.assign(socket, {
    connect: (target: number | string, host?: string) =>
      typeof target === 'string' ? connect(target) : connect({ port: target, host, lookup }),
  });
}
