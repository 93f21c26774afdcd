/**
 * The types and calls of the release pointer: a signed statement of which release devices must run.
 * An operator signs and publishes it, the leader fetches it (`poller.ts`), and a device that
 * reports another release is not compliant.
 */

import type { Info } from '#http/schema/info.js';
import { read, write } from '#runtime/actors/contract.js';
import type { UnderTerm } from '#runtime/leases/lease.js';
import type { pointerStatus } from './schemas.js';

/** A pointer's claims, with times in milliseconds. */
export interface Pointer {
  readonly channel: string;
  readonly sequence: number;
  readonly version: string;
  readonly digest: string;
  readonly expiresAtMs: number;
  readonly previous: readonly { readonly digest: string; readonly untilMs: number }[];
}

export interface SignedPointer {
  readonly key: string;
  readonly pointer: Pointer;
}

/** The code for every download failure, as opposed to an invalid pointer. */
export const UNREACHABLE = 'unreachable';

/** Why a fetch yielded no pointer. `detail` is a sentence. */
export interface FetchFailure {
  readonly code: string;
  readonly detail: string;
}

/** The channel, and the keys that the leader's policy trusts. */
export interface Trust {
  readonly channel: string;
  readonly keys: readonly string[];
}

export interface Fetched extends UnderTerm, Trust {
  readonly outcome: SignedPointer | FetchFailure;
}

export type PointerStatus = Info<typeof pointerStatus>;

/** The fleet actor's calls for the pointer. The writes store nothing unless something changed. */
export const POINTER_CALLS = {
  /** Returns the pointer's status, or null unless `posture.yaml` has `release`. */
  pointer: read<void, PointerStatus | null>(),
  /** Returns why the pointer was not accepted, or null. */
  recordPointer: write<Fetched, FetchFailure | null>({ fenced: true, revokes: true }),
  /** Discards the stored pointer and sequence numbers of signing keys that are not in `keys`. */
  discardPointerKeys: write<UnderTerm & Pick<Trust, 'keys'>, null>({ fenced: true, revokes: true }),
};
