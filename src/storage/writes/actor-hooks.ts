/** The optional hooks of an actor. `actor-parts.ts` has what every actor must provide. */

import type { ActorContract, BroadcastOf, ReadOf, WriteOf } from '#runtime/actors/contract.js';
import type { CATCH_UP } from '#runtime/streams/read-ahead.js';
import type { ReadContext } from '#runtime/streams/stream-behavior.js';
import type { DocumentKey } from '../store.js';
import type { StorageTypes } from './storage-types.js';

/** The hooks of both kinds of actor. A document actor has no state, so its hooks get none. */
export interface ActorHooks<State, Draft> {
  /** Runs after the last write of a batch, to store once what several writes have changed. */
  readonly decided?: (draft: NoInfer<Draft>) => void;
  /** Runs after the commit, to update what is not stored. It must not throw. */
  readonly committed?: (draft: NoInfer<Draft>) => void;
  /** Runs about every `backgroundPeriodMs`, and never concurrently with itself. */
  readonly background?: (state: State) => Promise<void>;
  /** Flushes buffered data at shutdown, or before the actor is replaced. */
  readonly close?: () => Promise<void>;
  /** Returns why the actor cannot serve calls, as a phrase for the readiness check. */
  readonly problem?: () => string | undefined;
  /** Returns plain data for the status page. */
  readonly inspect?: (state: State) => Readonly<Record<string, unknown>>;
}

/** A read batch can also contain the runtime's own catch-up calls. */
export type StreamRead<C extends ActorContract> =
  ReadOf<C> | { readonly kind: typeof CATCH_UP; readonly payload: undefined };

/** The further hooks of a stream actor. */
export interface StreamHooks<C extends ActorContract, State, Settings> {
  /** The streams that the actor appends to, and that its writes lock. Default: `follows`. */
  readonly appendsTo?: readonly string[];
  /** Runs once per batch, so that the batch's locks and its decisions use the same settings. */
  readonly settings?: () => Settings;
  /** Names what to read under the lock, in addition to the writes' `rows` and idempotency rows. */
  readonly needs?: (batch: readonly WriteOf<C>[], state: State) => StorageTypes['needs'];
  /** Names the documents that these reads need, to fetch them together with the catch-up read. */
  readonly prefetch?: (batch: readonly StreamRead<C>[]) => readonly DocumentKey[] | undefined;
  /** Returns the writes that are due by the storage clock. It is polled in the background. */
  readonly due?: (state: State, storeTimeMs: number) => readonly WriteOf<C>[];
  /**
   * Returns the changes since its last call, if any, to send to every HTTP thread. `routine` is
   * true after background work, when a heartbeat lets subscribers track their freshness.
   */
  readonly broadcast?: (
    state: State,
    context: ReadContext<StorageTypes>,
    routine: boolean,
  ) => BroadcastOf<C> | undefined;
}
