/**
 * The interface between the runtime (`stream-handlers.ts`) and an actor's own logic: how records
 * build its state, how it answers reads, and how it decides writes. An actor's author does not
 * implement this directly: `storage/writes/actors.ts` derives it from typed parts.
 */
import type { ActorCall } from '../actors/actor.js';
import type { AnySharedStreams, SharedViews } from './shared-view.js';
import type { StoreTypes } from './stream-store.js';

/** What a read knows about the catch-up read that preceded it. */
export interface ReadContext<T extends StoreTypes> {
  readonly position: T['position'];
  /** The storage clock at this batch's catch-up read. */
  readonly storeTimeMs: number;
  /** The documents from `prefetch`, if the backend returned them with the catch-up read. */
  readonly documents?: T['documents'] | undefined;
  /** The time since the last successful catch-up read. It is set only if this one failed. */
  readonly staleMs?: number;
}

/** Part of the payload of a read that prefers an outdated view to an error. */
export interface AllowsStale {
  readonly allowsStale?: boolean;
}

/** Decides one batch on an overlay of the state; thrown away if the commit fails. */
export interface Overlay<T extends StoreTypes> {
  /**
   * Decides one write, in queue order. Returns the response, or throws a `CodedError` to reject the
   * write. It must change the overlay only after it can no longer throw.
   */
  decide(kind: string, payload: unknown): unknown;
  changes(): T['changes'];
  /** Called once after the commit, to update state that is not stored. Must not throw. */
  committed?(): void;
}

/**
 * An actor's domain logic: its state, how a record changes it, and its responses. `StreamHandlers`
 * handles cursors and commits.
 */
export interface StreamBehavior<State, T extends StoreTypes> {
  /** The streams that the state is built from, in replay order. */
  readonly follows: readonly string[];
  /** The streams that this actor appends to, its own or shared ones. */
  readonly writes: readonly string[];
  /** Views of further streams, which this actor shares with the others of its thread. */
  readonly shares?: readonly AnySharedStreams<T['record']>[];
  emptyState(views: SharedViews<T['record']>): State;
  /** Must change nothing but `state`. Throws a `CodedError` for an unknown record. */
  apply(state: State, record: T['record']): void;
  /** Documents that these reads need, fetched together with the catch-up read. */
  prefetch?(batch: readonly ActorCall[]): readonly T['documentKey'][] | undefined;
  /** Serves one read or task. Returns a value, a `Failure`, a promise of either, or `Escalate`. */
  read(state: State, kind: string, payload: unknown, context: ReadContext<T>): unknown;
  /** Consecutive writes share a commit only if this returns the same value for them. */
  commitGroup?(call: ActorCall): string;
  /** The rows to read under the lock for these writes. */
  needs(batch: readonly ActorCall[], state: State): T['needs'];
  overlay(state: State, locked: T['locked']): Overlay<T>;
  expired?(call: ActorCall, running: readonly ActorCall[]): unknown;
  /** Whether a write of this kind may revoke access: see `COMMIT_WAIT_MS`. */
  revokes?(kind: string): boolean;
  background?(state: State): Promise<void>;
  /** Scheduled writes that are due by the storage clock. Polled in the background. */
  due?(state: State, storeTimeMs: number): readonly ActorCall[];
  /**
   * The changes since the last call, if any, to send to every HTTP thread. `routine` is true after
   * background work, when a heartbeat lets subscribers track their freshness.
   */
  broadcast?(state: State, context: ReadContext<T>, routine: boolean): unknown;
  /** Flushes buffered data at shutdown, or before the actor is replaced. */
  close?(): Promise<void>;
  /** Why the actor cannot serve calls, as a phrase for the readiness check. */
  problem?(): string | undefined;
  inspect(state: State): Readonly<Record<string, unknown>>;
}
