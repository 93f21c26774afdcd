/**
 * Builds a stream-following actor from its contract, state, read handlers and write handlers. A
 * contract call without a handler does not compile.
 */

import type {
  ActorCall,
  ActorContext,
  ActorDefinition,
  ActorHandlers,
} from '#runtime/actors/actor.js';
import type {
  ActorContract,
  BroadcastOf,
  KindsOf,
  PayloadOf,
  ReadOf,
  ResultOf,
  WriteOf,
} from '#runtime/actors/contract.js';
import { type BoundsOf, defineActor, type ReadResult } from '#runtime/actors/definition.js';
import { CodedError } from '#runtime/failure.js';
import type { Fence, UnderTerm } from '#runtime/leases/lease.js';
import type { Log } from '#runtime/log/log.js';
import { CATCH_UP } from '#runtime/streams/read-ahead.js';
import type { Overlay, ReadContext, StreamBehavior } from '#runtime/streams/stream-behavior.js';
import { StreamHandlers } from '#runtime/streams/stream-handlers.js';
import type { DocumentKey, RowKey, Store } from '../store.js';
import type { AcceptedSettings } from './accepted-settings.js';
import type { EvidenceRecorder } from './audit-recorder.js';
import { withAuditRef } from './audited-response.js';
import { type Idempotency, idempotencyKvKeys, stillInProgress } from './idempotency.js';
import type { StorageTypes } from './storage-types.js';
import { OpenUnitOfWork } from './unit-of-work.js';

/** The dependencies of every stream actor. An actor extends this with its own. */
export interface StorageEnvironment {
  readonly store: Store;
  readonly log: Log;
  readonly evidence: EvidenceRecorder;
}

/** For an actor with a settings file in the policy directory. */
export interface SettingsEnvironment extends StorageEnvironment {
  readonly settings: AcceptedSettings;
}

/** Each handler returns a value, a `Failure`, a promise of either, or `Escalate` for a write. */
export type Reads<C extends ActorContract, State> = {
  readonly [Kind in KindsOf<C, 'read'>]: (
    state: State,
    payload: PayloadOf<C, Kind>,
    view: ReadContext<StorageTypes>,
  ) => ReadResult<C, Kind>;
};

/**
 * Decides one write on a batch's draft. Throws a `CodedError` to reject it, and must change the
 * draft only after it can no longer throw.
 */
export type Decide<Draft, Payload, Answer> = (draft: Draft, payload: Payload) => Answer;

/**
 * A write to documents. `rows` lists every document that it uses; they are locked even if they do
 * not exist.
 */
export interface DocumentWrite<Draft, Payload, Answer, Settings> {
  readonly rows: (payload: Payload, settings: Settings) => readonly RowKey[];
  readonly decide: Decide<Draft, Payload, Answer>;
}

export type Writes<C extends ActorContract, Draft, Settings = undefined> = {
  readonly [Kind in KindsOf<C, 'write'>]:
    | Decide<Draft, PayloadOf<C, Kind>, ResultOf<C, Kind>>
    | DocumentWrite<Draft, PayloadOf<C, Kind>, ResultOf<C, Kind>, Settings>;
};

/** A read batch can also contain the runtime's own catch-up calls. */
export type StreamRead<C extends ActorContract> =
  | ReadOf<C>
  | { readonly kind: typeof CATCH_UP; readonly payload: undefined };

/** An actor's own logic. `StreamBehavior` documents the inherited members. */
export interface StreamParts<C extends ActorContract, State, Draft, Settings = undefined>
  extends Pick<
    StreamBehavior<State, StorageTypes>,
    'follows' | 'shares' | 'emptyState' | 'apply' | 'background' | 'close' | 'problem' | 'inspect'
  > {
  /** The streams that the actor appends to. Default: `follows`. */
  readonly appendsTo?: readonly string[];
  /** Documents that these reads need, fetched together with the catch-up read. */
  readonly prefetch?: (batch: readonly StreamRead<C>[]) => readonly DocumentKey[] | undefined;
  readonly reads: Reads<C, State>;
  /** Called once per batch, so that its locks and its decisions use the same settings. */
  readonly settings?: () => Settings;
  /** Creates the draft that a batch is decided on: the state, overlaid with the batch's changes. */
  readonly draft: (state: State, work: OpenUnitOfWork, settings: Settings) => Draft;
  readonly writes: Writes<C, Draft, Settings>;
  /**
   * Further rows to read under the lock, in addition to the writes' `rows` and idempotency rows.
   */
  readonly needs?: (batch: readonly WriteOf<C>[], state: State) => StorageTypes['needs'];
  /** Scheduled writes that are due by the storage clock. Polled in the background. */
  readonly due?: (state: State, storeTimeMs: number) => readonly WriteOf<C>[];
  /** Called after the whole batch is decided, to add changes that combine its writes. */
  readonly decided?: (draft: Draft) => void;
  /** The changes since the last call, if any, to send to every HTTP thread. */
  readonly broadcast?: (
    state: State,
    view: ReadContext<StorageTypes>,
    routine: boolean,
  ) => BroadcastOf<C> | undefined;
  /** Called after the commit, to update state that is not stored. Must not throw. */
  readonly committed?: (draft: Draft) => void;
}

/** After a storage outage, an idle actor keeps its replica unready until its next catch-up read. */
const BACKGROUND_PERIOD_MAX_MS = 2_000;

/** `parts` is called at startup and after every crash. */
export function streamActor<C extends ActorContract, State, Draft, Settings = undefined>(
  contract: C,
  environment: StorageEnvironment,
  parts: (context: ActorContext) => StreamParts<C, State, Draft, Settings>,
  bounds: BoundsOf<C> = {},
): ActorDefinition {
  const { store, log } = environment;
  if ((bounds.backgroundPeriodMs ?? 0) > BACKGROUND_PERIOD_MAX_MS) {
    throw new RangeError(`The background period of ${contract.name} would delay recovery.`);
  }
  const create = (context: ActorContext): ActorHandlers => {
    const behavior = behaviorOf(contract, environment, parts(context));
    return new StreamHandlers<State, StorageTypes>(contract.name, behavior, store, log, context);
  };
  return defineActor(contract, create, bounds);
}

function behaviorOf<C extends ActorContract, State, Draft, Settings>(
  contract: C,
  { evidence }: StorageEnvironment,
  parts: StreamParts<C, State, Draft, Settings>,
): StreamBehavior<State, StorageTypes> {
  const { reads, writes, follows, appendsTo = follows } = parts;
  const hinted = contract.facts.hints === undefined ? [] : [contract.facts.hints];
  const answers = reads as unknown as Readonly<Record<string, AnyRead<State> | undefined>>;
  const decisions = writes as unknown as Readonly<
    Record<string, AnyWrite<Draft, Settings> | undefined>
  >;
  let settings = undefined as Settings;
  return {
    follows,
    writes: appendsTo,
    shares: parts.shares ?? [],
    emptyState: (views) => parts.emptyState(views),
    apply: (state, record) => parts.apply(state, record),
    read: (state, kind, payload, view) => {
      if (kind === CATCH_UP) return true;
      const answer = answers[kind];
      if (answer === undefined) throw unknownKind(contract, kind);
      return answer(state, payload, view);
    },
    commitGroup: (call) => termName(fenceOf(contract, call)),
    needs: (batch, state) => {
      settings = parts.settings?.() as Settings;
      const typed = batch as readonly WriteOf<C>[];
      const { kv = [], rows = [], ...others } = parts.needs?.(typed, state) ?? {};
      const all = [...rows];
      for (const { kind, payload } of batch) {
        const write = decisions[kind];
        if (typeof write === 'object') all.push(...write.rows(payload, settings));
      }
      const fence = batch[0] && fenceOf(contract, batch[0]);
      const keys = [...kv, ...idempotencyKvKeys(batch)];
      return { rows: all, kv: keys, ...others, ...(fence && { fence }) };
    },
    overlay: (state, locked): Overlay<StorageTypes> => {
      const work = new OpenUnitOfWork(locked, evidence, hinted);
      const draft = parts.draft(state, work, settings);
      return {
        decide: (kind, payload) => {
          const write = decisions[kind];
          if (write === undefined) throw unknownKind(contract, kind);
          const decide = typeof write === 'object' ? write.decide : write;
          work.beginWrite();
          const { idempotency } = (payload ?? {}) as { readonly idempotency?: Idempotency };
          const facts = contract.calls[kind]?.facts;
          const answer = facts?.replaysItself
            ? decide(draft, payload)
            : work.once(idempotency, () => decide(draft, payload));
          if (facts?.usesReserve !== undefined) work.useReserve(facts.usesReserve);
          return withAuditRef(payload, answer, work.auditRef);
        },
        changes: () => {
          parts.decided?.(draft);
          return work.changes();
        },
        committed: () => parts.committed?.(draft),
      };
    },
    ...hooksOf(parts),
    expired: stillInProgress,
    revokes: (kind) => contract.calls[kind]?.facts.revokes === true,
  };
}

/** Forwards the optional parts to the behavior, with defaults for those that are absent. */
function hooksOf<C extends ActorContract, State, Draft, Settings>(
  parts: StreamParts<C, State, Draft, Settings>,
): Pick<StreamBehavior<State, StorageTypes>, Hook> {
  return {
    prefetch: (batch) => parts.prefetch?.(batch as readonly StreamRead<C>[]),
    background: async (state) => parts.background?.(state),
    due: (state, storeTimeMs) => parts.due?.(state, storeTimeMs) ?? [],
    broadcast: (state, view, routine) => parts.broadcast?.(state, view, routine),
    close: async () => parts.close?.(),
    problem: () => parts.problem?.(),
    inspect: (state) => parts.inspect(state),
  };
}

function fenceOf({ calls }: ActorContract, { kind, payload }: ActorCall): Fence | undefined {
  return calls[kind]?.facts.fenced ? (payload as UnderTerm).fence : undefined;
}

/**
 * The commit group of a write. Each term has its own, so a deposed leader's write cannot fail any
 * other.
 */
function termName(fence: Fence | undefined): string {
  return fence === undefined ? '' : `${fence.lease} ${fence.holder} ${fence.token}`;
}

type Hook = 'prefetch' | 'background' | 'due' | 'broadcast' | 'close' | 'problem' | 'inspect';
type AnyRead<State> = (state: State, payload: unknown, view: ReadContext<StorageTypes>) => unknown;
type AnyWrite<Draft, Settings> =
  | Decide<Draft, unknown, unknown>
  | DocumentWrite<Draft, unknown, unknown, Settings>;

function unknownKind({ name }: ActorContract, kind: string): CodedError {
  return new CodedError(
    'internal_error',
    `The actor ${name} has no handler for message kind ${kind}.`,
  );
}
