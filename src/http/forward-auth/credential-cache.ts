/**
 * Caches successful authentications in each HTTP thread, so that most requests need no lookup, and
 * a revoked credential is still rejected at once.
 *
 * An entry is used only while the cache is known to be current. For that, the authenticating actor
 * gets one call per event-loop iteration, `stillAllowed`, which checks after a catch-up read that
 * its view is unchanged. Even that call is skipped while the result is certain: with the file
 * backend, while a counter in shared memory shows no new write; with PostgreSQL, for the few
 * milliseconds of a read lease, which every revocation waits out (`runtime/streams/freshness.ts`).
 *
 * Why the cache is correct:
 * - It holds only results that cannot expire with time alone (`isCacheable`). Anything else that
 *   invalidates one is a record, and the actor broadcasts the credentials to evict before it
 *   answers from the state that includes that record.
 * - A restarted actor may miss a broadcast, but it is a new incarnation, and a confirmation from
 *   another incarnation does not validate cached entries.
 * - Entries expire after `CACHED_MAX_MS`, so the actor sees each credential often enough to
 *   track when it was last used.
 */

import { type ForgetCredentials, isCacheable, type StillAllowed } from '#identity/auth-cache.js';
import type { ResponseSink } from '#runtime/actors/ask.js';
import { isFailure } from '#runtime/failure.js';
import { isStale, READ_LEASE_MS } from '#runtime/streams/freshness.js';
import type { Clock } from '#runtime/time/clock.js';
import type { SharedRevision } from '#storage/store.js';

/**
 * How long an entry is used. With the actors' own delay, last-seen times are accurate to a minute.
 */
export const CACHED_MAX_MS = 24_000;
/** Entries in each of the two generations: about 30 MB. Further credentials are not cached. */
const GENERATION_MAX = 32_768;
/**
 * The total length of packed authentications per generation, which limits memory when users are in
 * hundreds of groups. The prebuilt responses take 4 times that.
 */
const GENERATION_LENGTH_MAX = 8_000_000;

/** A renewal may take this much longer than the previous one before requests wait for it. */
const RENEWAL_MARGIN_MS = 2;

export interface AuthenticatingActor {
  /** Responds with the output of `packAuthentication`, or a failure. */
  authenticate(digest: string, sink: ResponseSink): void;
  /** Responds with `StillAllowed`. */
  stillAllowed(nothing: undefined, sink: ResponseSink): void;
}

export interface PendingAuthentication extends ResponseSink {
  readonly digest: string;
  /** When the request began, on the monotonic clock. */
  readonly startedMs: number;
  /** If true, the actor is only asked to confirm that the cache is current. */
  isCached: boolean;
}

/** A renewal of the read lease that is under way. */
interface Renewal {
  /** Only requests that begin before this time wait, as the new lease normally covers them. */
  readonly coversUntilMs: number;
  readonly waiting: PendingAuthentication[];
}

/** The cache of one kind of credential. `Answer` is the prebuilt response for a credential. */
export class CredentialCache<Answer> {
  private incarnation = '';
  private revision: SharedRevision | undefined;
  /** When the read lease is due for renewal, and when it ends, on the monotonic clock. */
  private renewFromMs = 0;
  private leasedUntilMs = 0;
  private renewal: Renewal | undefined;
  /** How long before its end the read lease is renewed, but not before half of it has passed. */
  private renewalLeadMs = Number.POSITIVE_INFINITY;
  private young = new Map<string, Answer>();
  private old = new Map<string, Answer>();
  private youngLength = 0;

  constructor(
    private readonly actor: AuthenticatingActor,
    private readonly build: (packed: string) => Answer,
    private readonly clock: Clock,
  ) {}

  has(digest: string): boolean {
    return this.find(digest) !== undefined;
  }

  /** The cached response, if it is certain to be current without calling the actor. */
  now(digest: string): Answer | undefined {
    const { revision } = this;
    if (revision === undefined) return this.isLeased() ? this.find(digest) : undefined;
    if (Atomics.load(revision.word, 0) !== revision.value) return undefined;
    return this.find(digest);
  }

  private isLeased(): boolean {
    if (this.leasedUntilMs === 0) return false;
    const nowMs = this.clock.monotonicMs();
    if (nowMs >= this.leasedUntilMs) return false;
    if (nowMs >= this.renewFromMs && this.renewal === undefined) this.renew(nowMs);
    return true;
  }

  /** Renews the read lease before it expires, so that no request waits for it. */
  private renew(startMs: number): void {
    const renewal: Renewal = { coversUntilMs: startMs + READ_LEASE_MS, waiting: [] };
    this.renewal = renewal;
    this.actor.stillAllowed(undefined, {
      answered: (answer, freshSinceMs) => {
        this.renewal = undefined;
        // Each renewal is a query, so a quick database is asked later, and thus less often.
        this.renewalLeadMs = this.clock.monotonicMs() - startMs + RENEWAL_MARGIN_MS;
        const isValid = !isFailure(answer) && this.confirm(answer as StillAllowed, freshSinceMs);
        // If the new lease covers the start of the waiting requests, a revocation that the renewal
        // missed is acknowledged after they began. Otherwise, they need their own catch-up read.
        const isCovered = isValid && renewal.coversUntilMs <= this.leasedUntilMs;
        const nowMs = this.clock.monotonicMs();
        for (const pending of renewal.waiting) {
          // After a failed renewal, a request that has waited only briefly tries again.
          const isTooLateToRetry = isFailure(answer) && isStale(pending.startedMs, nowMs);
          if (isCovered || isTooLateToRetry) pending.answered(answer, freshSinceMs);
          else this.ask(pending);
        }
      },
    });
  }

  /** Calls the actor with `pending` as the sink. Pass a successful result to `allowedBy`. */
  ask(pending: PendingAuthentication): void {
    const { renewal } = this;
    if (!pending.isCached) this.actor.authenticate(pending.digest, pending);
    else if (renewal !== undefined && this.clock.monotonicMs() < renewal.coversUntilMs)
      renewal.waiting.push(pending);
    else this.actor.stillAllowed(undefined, pending);
  }

  /**
   * Turns the actor's successful result into the response, and must be called as soon as it
   * arrives. If the cached entry is no longer valid, it calls the actor again and returns
   * undefined, or returns 'stale' if it is too late to retry.
   */
  allowedBy(
    pending: PendingAuthentication,
    answer: unknown,
    freshSinceMs: number,
    nowMs: number,
  ): Answer | 'stale' | undefined {
    const { digest } = pending;
    const allowed = pending.isCached
      ? this.confirmCached(digest, answer as StillAllowed, freshSinceMs)
      : this.buildAndCache(digest, answer as string);
    if (isStale(freshSinceMs, nowMs)) return 'stale';
    if (allowed !== undefined) return allowed;
    if (isStale(pending.startedMs, nowMs)) return 'stale';
    pending.isCached = false;
    this.actor.authenticate(digest, pending);
    return undefined;
  }

  private confirmCached(
    digest: string,
    confirmation: StillAllowed,
    freshSinceMs: number,
  ): Answer | undefined {
    return this.confirm(confirmation, freshSinceMs) ? this.find(digest) : undefined;
  }

  private buildAndCache(digest: string, packed: string): Answer {
    const answer = this.build(packed);
    const hasCapacity =
      this.young.size < GENERATION_MAX && this.youngLength < GENERATION_LENGTH_MAX;
    if (isCacheable(packed) && hasCapacity) {
      this.young.set(digest, answer);
      this.youngLength += packed.length;
    }
    return answer;
  }

  /** Applies the actor's eviction broadcast, which arrives in order with its responses. */
  evict({ credentials }: ForgetCredentials): void {
    if (credentials === 'all') this.clear();
    else {
      for (const digest of credentials) {
        this.young.delete(digest);
        this.old.delete(digest);
      }
    }
  }

  /** Rotates the generations. Call this every `CACHED_MAX_MS / 2`. */
  rotate(): void {
    this.old = this.young;
    this.young = new Map();
    this.youngLength = 0;
  }

  private find(digest: string): Answer | undefined {
    return this.young.get(digest) ?? this.old.get(digest);
  }

  /**
   * Whether the cache is valid as of the actor's response. Clears it if the actor has restarted.
   */
  private confirm({ incarnation, revision, leaseMs }: StillAllowed, freshSinceMs: number): boolean {
    if (incarnation !== this.incarnation) {
      this.clear();
      this.incarnation = incarnation;
      return false;
    }
    this.revision = revision;
    this.renewFromMs = freshSinceMs + leaseMs - Math.min(this.renewalLeadMs, leaseMs / 2);
    this.leasedUntilMs = freshSinceMs + leaseMs;
    return true;
  }

  private clear(): void {
    this.young.clear();
    this.youngLength = 0;
    this.old.clear();
    this.revision = undefined;
    this.leasedUntilMs = 0;
  }
}
