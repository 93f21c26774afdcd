/** The protocol between actors and the HTTP threads' caches of successful authentications. */
import { READ_LEASE_MS } from '#runtime/streams/freshness.js';
import type { Position, SharedRevision, Store } from '#storage/store.js';

/** An actor's confirmation, after a catch-up read, that cached authentications are still valid. */
export interface StillAllowed {
  /**
   * Identifies the actor's instance. Entries cached from another one must be authenticated again.
   */
  readonly incarnation: string;
  /** The confirmation holds as long as this revision is unchanged. */
  readonly revision?: SharedRevision;
  /** The confirmation also holds for this long from the start of its catch-up read. */
  readonly leaseMs: number;
}

/** A broadcast to HTTP threads: the digests of credentials to evict from their caches. */
export interface ForgetCredentials {
  readonly credentials: readonly string[] | 'all';
}

/** The prefix of a result that is valid until the actor evicts it. */
const LASTING = '+';
/** The prefix of a result that is valid for one request only. */
const ONCE = '-';

/** Packs a result and its cacheability into one string, the cheapest value to send to a thread. */
export function packAuthentication(result: string, validity: 'once' | 'lasting'): string {
  return (validity === 'lasting' ? LASTING : ONCE) + result;
}

export function isCacheable(text: string): boolean {
  return text.startsWith(LASTING);
}

export function unpackAuthentication(text: string): string {
  return text.slice(1);
}

/** `incarnation` must be unique to this instance of the actor. */
export function stillAllowed(store: Store, incarnation: string, position: Position): StillAllowed {
  const revision = store.revisionOf?.(position);
  // Only shared storage has a commit wait (`StreamHandlers`), and a lease is unsafe without one.
  const leaseMs = store.isShared ? READ_LEASE_MS : 0;
  return { incarnation, leaseMs, ...(revision === undefined ? {} : { revision }) };
}

/** Beyond this many, HTTP threads clear their whole cache, which is cheaper than a long list. */
const OUTDATED_MAX = 1_000;

/** Collects the credentials to evict since the last broadcast. */
export class OutdatedCredentials {
  private readonly digests = new Set<string>();
  private isAll = false;

  add(digest: string): void {
    if (this.digests.size < OUTDATED_MAX) this.digests.add(digest);
    else this.isAll = true;
  }

  addAll(): void {
    this.isAll = true;
  }

  /** Returns the next broadcast, if there is anything to evict, and resets the collection. */
  take(): ForgetCredentials | undefined {
    if (!this.isAll && this.digests.size === 0) return undefined;
    const credentials = this.isAll ? 'all' : [...this.digests];
    this.digests.clear();
    this.isAll = false;
    return { credentials };
  }
}
