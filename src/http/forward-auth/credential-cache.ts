/**
 * An HTTP thread's cache of authenticated credentials. Instead of a lookup per request, the actor
 * gets one call per event-loop iteration, `stillAllowed`, which checks after a catch-up read that
 * its view is unchanged. Even that call is skipped while the result is certain: with the file
 * backend, while a counter in shared memory shows no new write; with PostgreSQL, for the few
 * milliseconds of a read lease, which every revocation waits out (`runtime/streams/freshness.ts`).
 *
 * Why the cache is correct:
 * - It holds only results that cannot expire with time alone (`isCacheable`). Anything else that
 *   invalidates one is a record, and the actor broadcasts the credentials to evict before it
 *   answers from the state that includes that record.
 * - A restarted actor may miss a broadcast, but its view has a new name, and a confirmation from
 *   another view does not validate cached entries.
 * - Entries expire after `CACHED_MAX_MS`, so the actor sees each credential often enough to
 *   track when it was last used.
 */

import {
  type ForgetCredentials,
  isCacheable,
  type StillAllowed,
} from '../../credentials/auth-cache.js';
import type { AnswerSink } from '../../runtime/actors/ask.js';
import { isFailure } from '../../runtime/failure.js';
import { isStale } from '../../runtime/streams/freshness.js';
import type { Clock } from '../../runtime/time/clock.js';
import type { SharedRevision } from '../../storage/store.js';

/** With what the actors add to it, the time when somebody was last there is exact to a minute. */
export const CACHED_MAX_MS = 24_000;
/** In each of two generations: some 30 MB. Whoever is beyond that is looked up by the actor. */
const GENERATION_MAX = 32_768;
/** Characters that were packed, for people in hundreds of groups; answers take four times it. */
const GENERATION_LENGTH_MAX = 8_000_000;

/** An actor that lets somebody in. */
export interface AuthenticatingActor {
  /** Answers what `packAuthentication` makes, or a failure. */
  authenticate(digest: string, sink: AnswerSink): void;
  /** Answers `StillAllowed`. */
  stillAllowed(nothing: undefined, sink: AnswerSink): void;
}

/** One request to be let in, while the actor is asked. */
export interface PendingAuthentication extends AnswerSink {
  /** Of its credential. */
  readonly digest: string;
  /** On the monotonic clock. */
  readonly startedMs: number;
  /** What `has` said of it: then only what is remembered is asked about. */
  isCached: boolean;
}

/** One for each front thread. `Answer` is what it would have to make anew for each request. */
export class CredentialCache<Answer> {
  private view = '';
  private revision: SharedRevision | undefined;
  /** On the monotonic clock: from half of the lease on the actor is asked for the next one. */
  private renewFromMs = 0;
  private leasedUntilMs = 0;
  private isRenewing = false;
  private young = new Map<string, Answer>();
  private old = new Map<string, Answer>();
  private youngLength = 0;

  /** `make` makes an answer of what the actor packed. */
  constructor(
    private readonly actor: AuthenticatingActor,
    private readonly make: (packed: string) => Answer,
    private readonly clock: Clock,
  ) {}

  /** Whether they were let in a moment ago: then it costs little to ask. */
  has(digest: string): boolean {
    return this.find(digest) !== undefined;
  }

  /** The answer where it is known to be right at this moment, without asking anybody. */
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
    if (nowMs >= this.renewFromMs && !this.isRenewing) this.renew();
    return true;
  }

  /** In time, so that nobody has to wait for it. */
  private renew(): void {
    this.isRenewing = true;
    this.actor.stillAllowed(undefined, {
      answered: (answer, freshSinceMs) => {
        this.isRenewing = false;
        if (!isFailure(answer)) this.confirm(answer as StillAllowed, freshSinceMs);
      },
    });
  }

  /** Asks the actor, which answers the sink; what it answers is for `allowedBy`. */
  ask(pending: PendingAuthentication): void {
    if (pending.isCached) this.actor.stillAllowed(undefined, pending);
    else this.actor.authenticate(pending.digest, pending);
  }

  /**
   * What the actor's answer, which is no failure, means for whoever asked, to be called when it
   * arrives. Undefined when what was remembered does not hold any more: the actor was asked again,
   * unless so much time has passed that a second deadline would be too late.
   */
  allowedBy(
    pending: PendingAuthentication,
    answer: unknown,
    freshSinceMs: number,
    nowMs: number,
  ): Answer | 'stale' | undefined {
    const { digest } = pending;
    const allowed = pending.isCached
      ? this.still(digest, answer as StillAllowed, freshSinceMs)
      : this.made(digest, answer as string);
    if (isStale(freshSinceMs, nowMs)) return 'stale';
    if (allowed !== undefined) return allowed;
    if (isStale(pending.startedMs, nowMs)) return 'stale';
    pending.isCached = false;
    this.actor.authenticate(digest, pending);
    return undefined;
  }

  private still(digest: string, word: StillAllowed, freshSinceMs: number): Answer | undefined {
    return this.confirm(word, freshSinceMs) ? this.find(digest) : undefined;
  }

  private made(digest: string, packed: string): Answer {
    const made = this.make(packed);
    const hasRoom = this.young.size < GENERATION_MAX && this.youngLength < GENERATION_LENGTH_MAX;
    if (isCacheable(packed) && hasRoom) {
      this.young.set(digest, made);
      this.youngLength += packed.length;
    }
    return made;
  }

  /** News of the actor, in order with its answers. */
  hear({ credentials }: ForgetCredentials): void {
    if (credentials === 'all') this.forgetAll();
    else {
      for (const digest of credentials) {
        this.young.delete(digest);
        this.old.delete(digest);
      }
    }
  }

  /** To be called every half of `CACHED_MAX_MS`. */
  age(): void {
    this.old = this.young;
    this.young = new Map();
    this.youngLength = 0;
  }

  private find(digest: string): Answer | undefined {
    return this.young.get(digest) ?? this.old.get(digest);
  }

  /** Whether what is remembered now is right as of the actor's answer. */
  private confirm({ view, revision, leaseMs }: StillAllowed, freshSinceMs: number): boolean {
    if (view !== this.view) {
      this.forgetAll();
      this.view = view;
      return false;
    }
    this.revision = revision;
    this.renewFromMs = freshSinceMs + leaseMs / 2;
    this.leasedUntilMs = freshSinceMs + leaseMs;
    return true;
  }

  private forgetAll(): void {
    this.young.clear();
    this.youngLength = 0;
    this.old.clear();
    this.revision = undefined;
    this.leasedUntilMs = 0;
  }
}
