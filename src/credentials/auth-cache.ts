/**
 * What actors return about frequently checked credentials, so that HTTP threads can cache recent
 * successful authentications.
 */
import { READ_LEASE_MS } from '../runtime/streams/freshness.js';
import type { Position, SharedRevision, Store } from '../storage/store.js';

/** What the actor's view says of all credentials at once, after a catch-up like any other. */
export interface StillAllowed {
  /** Name of the view: what another one let in has to be asked for again. */
  readonly view: string;
  /** While it does not change, the same answer need not be asked for. */
  readonly revision?: SharedRevision;
  /** For so many ms after its catch-up began the same answer need not be asked for. */
  readonly leaseMs: number;
}

/** News for front threads: digests of credentials that may not be let in any more. */
export interface ForgetCredentials {
  readonly credentials: readonly string[] | 'all';
}

/** Begins an answer that holds until the actor says that it is to be forgotten. */
const LASTING = '+';
/** Begins an answer that is good for this request alone. */
const ONCE = '-';

/** An answer as one string, since one string is the cheapest thing to send. */
export function packAuthentication(answer: string, holds: 'once' | 'lasting'): string {
  return (holds === 'lasting' ? LASTING : ONCE) + answer;
}

/** Whether a packed answer may be remembered. */
export function isCacheable(text: string): boolean {
  return text.startsWith(LASTING);
}

/** What was packed. */
export function unpackAuthentication(text: string): string {
  return text.slice(1);
}

/** The answer for all credentials at once. `view`: a name that no other view has. */
export function stillAllowed(store: Store, view: string, position: Position): StillAllowed {
  const revision = store.revisionOf?.(position);
  // Where nobody waits after a commit (`StreamActor`), there is no lease.
  const leaseMs = store.isShared ? READ_LEASE_MS : 0;
  return { view, leaseMs, ...(revision === undefined ? {} : { revision }) };
}

/** So many at once, and front threads forget all they know: cheaper than a long list. */
const OUTDATED_MAX = 1_000;

/** Credentials that front threads have to forget, since the actor last told them. */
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

  /** What they are to be told now, if anything. */
  take(): ForgetCredentials | undefined {
    if (!this.isAll && this.digests.size === 0) return undefined;
    const credentials = this.isAll ? 'all' : [...this.digests];
    this.digests.clear();
    this.isAll = false;
    return { credentials };
  }
}
