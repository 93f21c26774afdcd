/** The interface that a stream-following actor implements; `stream-actor.ts` runs it. */
import type { WriteAsk } from '../actors/actor.js';
import type { AnySharedStreams, SharedViews } from './shared-view.js';
import type { StoreTypes } from './stream-store.js';

/** What is known when reads are answered. */
export interface ReadView<T extends StoreTypes> {
  readonly position: T['position'];
  /** The store's clock at the catch-up behind this batch. */
  readonly storeTimeMs: number;
  /** What `prefetch` asked for, if the backend read it with that catch-up. */
  readonly documents?: T['documents'] | undefined;
  /** Set only if the catch-up failed: the time since the last successful one. */
  readonly staleMs?: number;
}

/** Part of the payload of a read that prefers an outdated view to an error. */
export interface AllowsStale {
  readonly allowsStale?: boolean;
}

/** Decides one batch on an overlay of the state; thrown away if the commit fails. */
export interface Overlay<T extends StoreTypes> {
  /**
   * Decides one write, in lane order: returns its answer, throws a `CodedError` to refuse it. It
   * must change the overlay only after it can no longer throw.
   */
  decide(kind: string, payload: unknown): unknown;
  changes(): T['changes'];
  /** Called once, after the commit: for what is not in the store. Must not throw. */
  committed?(): void;
}

/**
 * What one kind of actor means: what its state is, how a record changes it, what it answers. It
 * knows neither cursors nor commits; `StreamActor` does.
 */
export interface StreamBehavior<State, T extends StoreTypes> {
  /** Streams that the state is made of, in the order they are replayed. */
  readonly follows: readonly string[];
  /** The streams that this actor appends to, its own or shared ones. */
  readonly writes: readonly string[];
  /** Views of further streams, which it shares with the other actors of its thread. */
  readonly shares?: readonly AnySharedStreams<T['record']>[];
  emptyState(views: SharedViews<T['record']>): State;
  /** Pure but for `state`. Throws a `CodedError` for a record it does not know. */
  apply(state: State, record: T['record']): void;
  /** Documents that these reads need, so that the catch-up can bring them along. */
  prefetch?(batch: readonly WriteAsk[]): readonly T['documentKey'][] | undefined;
  /** See `ActorHandlers.read`. */
  read(state: State, kind: string, payload: unknown, view: ReadView<T>): unknown;
  /** Consecutive writes share a commit only if this is equal for them. */
  commitGroup?(ask: WriteAsk): string;
  /** What deciding these writes needs to read under the lock. */
  needs(batch: readonly WriteAsk[], state: State): T['needs'];
  overlay(state: State, locked: T['locked']): Overlay<T>;
  expired?(ask: WriteAsk, running: readonly WriteAsk[]): unknown;
  /** Whether a write of this kind may end what others were allowed: see `COMMIT_WAIT_MS`. */
  revokes?(kind: string): boolean;
  background?(state: State): Promise<void>;
  /** Writes that are due by the store's clock, looked for in the background; none: empty. */
  due?(state: State, storeTimeMs: number): readonly WriteAsk[];
  /**
   * What every front thread should hear since the last call, if anything; `routine` when called
   * after a round of background work, so that subscribers can tell how fresh they are.
   */
  broadcast?(state: State, view: ReadView<T>, routine: boolean): unknown;
  /** Writes what must not be lost by an orderly stop. */
  close?(): Promise<void>;
  /** See `ActorHandlers.problem`. */
  problem?(): string | undefined;
  inspect(state: State): Readonly<Record<string, unknown>>;
}
