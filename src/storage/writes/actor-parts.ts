/**
 * What the author of an actor provides. `actors.ts` has a whole example of each kind, and
 * `actor-hooks.ts` has the optional hooks that only some actors need.
 */

import type { ActorContract, KindsOf, PayloadOf, ResultOf } from '#runtime/actors/contract.js';
import type { HandlerResult, ReadResult } from '#runtime/actors/definition.js';
import type { Log } from '#runtime/log/log.js';
import type { AnySharedStreams } from '#runtime/streams/shared-view.js';
import type { ReadContext } from '#runtime/streams/stream-behavior.js';
import type { RowKey, Store, StoredRecord } from '../store.js';
import type { AcceptedSettings } from './accepted-settings.js';
import type { ActorHooks, StreamHooks } from './actor-hooks.js';
import type { EvidenceRecorder } from './audit-recorder.js';
import type { StorageTypes, Views } from './storage-types.js';
import type { OpenUnitOfWork } from './unit-of-work.js';

/**
 * The dependencies of every stream actor and document actor. An actor extends this with its own.
 */
export interface StorageEnvironment {
  readonly store: Store;
  readonly log: Log;
  readonly evidence: EvidenceRecorder;
}

/** The dependencies of an actor that has a settings file in the policy directory. */
export interface SettingsEnvironment extends StorageEnvironment {
  readonly settings: AcceptedSettings;
}

/** An actor that keeps a state in memory, which every replica builds from streams. */
export interface StreamParts<C extends ActorContract, State, Draft, Settings = undefined>
  extends StreamHooks<C, State, Settings>,
    ActorHooks<State, Draft> {
  /** Creates the state before any record is applied. `views` has those that `shares` lists. */
  readonly emptyState: (views: Views) => State;
  readonly reads: Reads<C, State>;
  /**
   * Creates the object that one batch's writes are decided on. `state` lacks the changes of that
   * batch, so a write that depends on an earlier one needs them overlaid: see `unit.over`.
   */
  readonly draft: (state: State, unit: OpenUnitOfWork, settings: Settings) => Draft;
  readonly writes: Writes<C, Draft, Settings>;
  /**
   * The streams whose records this actor receives in `apply`, in the order of their replay. The
   * resulting state is the actor's alone, so it can have any shape, and can combine several
   * streams.
   */
  readonly follows?: readonly string[];
  /** Changes the state, and nothing else. It throws a `CodedError` for an unknown record. */
  readonly apply?: (state: State, record: StoredRecord) => void;
  /**
   * The shared views that this actor reads. Unlike with `follows`, the actor gets no records: the
   * thread replays the view's streams once and holds one read-only copy for all of its actors.
   * Share a stream that is large or that several actors need. An actor cannot both follow and share
   * one.
   */
  readonly shares?: readonly AnySharedStreams<StoredRecord>[];
}

/** An actor that keeps nothing in memory: it reads and writes documents by their keys. */
export interface DocumentParts<C extends ActorContract, Draft = OpenUnitOfWork>
  extends ActorHooks<void, Draft> {
  readonly reads: DocumentReads<C>;
  readonly writes: DocumentWrites<C, NoInfer<Draft>>;
  /** Creates an object that a batch's writes share. Without it, each write gets the unit itself. */
  readonly draft?: (unit: OpenUnitOfWork) => Draft;
}

/** A handler for each read. It returns a value, a `Failure`, a promise of either, or `Escalate`. */
export type Reads<C extends ActorContract, State> = {
  readonly [Kind in KindsOf<C, 'read'>]: (
    state: State,
    payload: PayloadOf<C, Kind>,
    context: ReadContext<StorageTypes>,
  ) => ReadResult<C, Kind>;
};

export type DocumentReads<C extends ActorContract> = {
  readonly [Kind in KindsOf<C, 'read'>]: (
    payload: PayloadOf<C, Kind>,
    context: ReadContext<StorageTypes>,
  ) => ReadResult<C, Kind>;
};

/**
 * Decides one write on a batch's draft. It throws a `CodedError` to reject the write, and must
 * change the draft only after it can no longer throw.
 */
export type Decide<Draft, Payload, Answer> = (draft: Draft, payload: Payload) => Answer;

/**
 * A write to documents. `rows` lists every document that it uses; they are locked even if they do
 * not exist.
 */
export interface DocumentWrite<Draft, Payload, Answer, Settings = undefined> {
  readonly rows: (payload: Payload, settings: Settings) => readonly RowKey[];
  readonly decide: Decide<Draft, Payload, Answer>;
}

/** A handler for each write. A stream actor's write can use documents too. */
export type Writes<C extends ActorContract, Draft, Settings = undefined> = {
  readonly [Kind in KindsOf<C, 'write'>]:
    | Decide<Draft, PayloadOf<C, Kind>, ResultOf<C, Kind>>
    | DocumentWrite<Draft, PayloadOf<C, Kind>, ResultOf<C, Kind>, Settings>;
};

export type DocumentWrites<C extends ActorContract, Draft> = {
  readonly [Kind in KindsOf<C, 'write'>]: DocumentWrite<
    Draft,
    PayloadOf<C, Kind>,
    ResultOf<C, Kind>
  >;
};

/** A handler for each task. `State` lists the parameters that precede the payload. */
export type Tasks<C extends ActorContract, State extends unknown[] = []> = {
  readonly [Kind in KindsOf<C, 'task'>]: (
    ...parameters: [...State, payload: PayloadOf<C, Kind>, context: ReadContext<StorageTypes>]
  ) => HandlerResult<C, Kind>;
};

/** Requires `tasks` of an actor whose contract declares any. */
export type WithTasks<C extends ActorContract, State extends unknown[] = []> = [
  KindsOf<C, 'task'>,
] extends [never]
  ? unknown
  : { readonly tasks: Tasks<C, State> };

/** Requires `follows` and `apply` together, or neither. */
export type FollowsOrNot =
  | { readonly follows: unknown; readonly apply: unknown }
  | { readonly follows?: never; readonly apply?: never };
