/**
 * Translates the typed parts that an actor's author writes into the behavior that the runtime runs.
 * It adds what every actor gets for free: idempotency, object versions, fencing, audit refs and the
 * disk reserve.
 */

import type { ActorCall } from '#runtime/actors/actor.js';
import type { ActorContract, WriteOf } from '#runtime/actors/contract.js';
import { CodedError } from '#runtime/failure.js';
import type { Fence, UnderTerm } from '#runtime/leases/lease.js';
import { CATCH_UP } from '#runtime/streams/read-ahead.js';
import type { Overlay, ReadContext, StreamBehavior } from '#runtime/streams/stream-behavior.js';
import type { StreamRead } from './actor-hooks.js';
import type { Decide, DocumentParts, DocumentWrite, StreamParts } from './actor-parts.js';
import type { EvidenceRecorder } from './audit-recorder.js';
import { withAuditRef } from './audited-response.js';
import { idempotencyKvKeys, type OrderedWrite, stillInProgress } from './idempotency.js';
import { renewVersion, requireInOrder, versionKey } from './object-versions.js';
import type { StorageTypes } from './storage-types.js';
import { OpenUnitOfWork } from './unit-of-work.js';

type Context = ReadContext<StorageTypes>;
type ByKind<Handler> = Readonly<Record<string, Handler | undefined>>;
type AnyRead<State> = (state: State, payload: unknown, context: Context) => unknown;
type AnyWrite<Draft, Settings> =
  Decide<Draft, unknown, unknown> | DocumentWrite<Draft, unknown, unknown, Settings>;

/** The handlers of tasks, whose types have been checked against the contract by now. */
interface AnyTasks {
  readonly tasks?: object;
}

export function behaviorOf<C extends ActorContract, State, Draft, Settings>(
  contract: C,
  evidence: EvidenceRecorder,
  parts: StreamParts<C, State, Draft, Settings> & AnyTasks,
): StreamBehavior<State, StorageTypes> {
  const { follows = [], appendsTo = follows, shares = [] } = parts;
  const hinted = contract.facts.hints === undefined ? [] : [contract.facts.hints];
  // Tasks wait in the read queue, so the runtime calls them as it calls reads.
  const reads = { ...parts.reads, ...parts.tasks } as unknown as ByKind<AnyRead<State>>;
  const writes = parts.writes as unknown as ByKind<AnyWrite<Draft, Settings>>;
  let settings = undefined as Settings;
  return {
    follows,
    writes: appendsTo,
    shares,
    emptyState: (views) => parts.emptyState(views),
    apply: (state, record) => parts.apply?.(state, record),
    read: (state, kind, payload, context) => {
      if (kind === CATCH_UP) return true;
      const read = reads[kind];
      if (read === undefined) throw unknownKind(contract, kind);
      return read(state, payload, context);
    },
    commitGroup: (call) => termName(fenceOf(contract, call)),
    needs: (batch, state) => {
      settings = parts.settings?.() as Settings;
      const typed = batch as readonly WriteOf<C>[];
      const { kv = [], rows = [], ...others } = parts.needs?.(typed, state) ?? {};
      const all = [...rows];
      for (const { kind, payload } of batch) {
        const write = writes[kind];
        if (typeof write === 'object') all.push(...write.rows(payload, settings));
        const { version } = (payload ?? {}) as OrderedWrite;
        if (version !== undefined) all.push(versionKey(version));
      }
      const fence = batch[0] && fenceOf(contract, batch[0]);
      const keys = [...kv, ...idempotencyKvKeys(batch)];
      return { rows: all, kv: keys, ...others, ...(fence && { fence }) };
    },
    overlay: (state, locked): Overlay<StorageTypes> => {
      const unit = new OpenUnitOfWork(locked, evidence, hinted);
      const draft = parts.draft(state, unit, settings);
      return {
        decide: (kind, payload) => {
          const write = writes[kind];
          if (write === undefined) throw unknownKind(contract, kind);
          const decide = typeof write === 'object' ? write.decide : write;
          unit.beginWrite();
          const ordered = (payload ?? {}) as OrderedWrite;
          const { idempotency, version } = ordered;
          const facts = contract.calls[kind]?.facts;
          const decideInOrder = (): unknown => {
            if (version?.fencing === 'grant') requireInOrder(unit, ordered);
            const decided = decide(draft, payload);
            if (version !== undefined) renewVersion(unit, version.object, idempotency);
            return decided;
          };
          const answer = facts?.replaysItself
            ? decideInOrder()
            : unit.once(idempotency, decideInOrder);
          if (facts?.usesReserve !== undefined) unit.useReserve(facts.usesReserve);
          return withAuditRef(payload, answer, unit.auditRef);
        },
        changes: () => {
          parts.decided?.(draft);
          return unit.changes();
        },
        committed: () => parts.committed?.(draft),
      };
    },
    expired: stillInProgress,
    revokes: (kind) => contract.calls[kind]?.facts.revokes === true,
    prefetch: (batch) => parts.prefetch?.(batch as readonly StreamRead<C>[]),
    background: async (state) => parts.background?.(state),
    due: (state, storeTimeMs) => parts.due?.(state, storeTimeMs) ?? [],
    broadcast: (state, context, routine) => parts.broadcast?.(state, context, routine),
    close: async () => parts.close?.(),
    problem: () => parts.problem?.(),
    inspect: (state) => parts.inspect?.(state) ?? {},
  };
}

/**
 * A document actor runs as a stream actor without streams or state. Its catch-up reads still give
 * it the storage clock, and detect a restore.
 */
export function asStreamParts<C extends ActorContract, Draft>(
  parts: DocumentParts<C, Draft> & AnyTasks,
): StreamParts<C, void, Draft> {
  const handlers = { ...parts.reads, ...parts.tasks } as Readonly<
    Record<string, (payload: unknown, context: Context) => unknown>
  >;
  const reads = Object.entries(handlers).map(([kind, handler]): [string, AnyRead<void>] => [
    kind,
    (_state, payload, context) => handler(payload, context),
  ]);
  return {
    emptyState: () => undefined,
    reads: Object.fromEntries(reads) as StreamParts<C, void, Draft>['reads'],
    writes: parts.writes,
    // Without a `draft` hook, `Draft` is its default, the unit.
    draft: (_state, unit) => (parts.draft ? parts.draft(unit) : (unit as Draft)),
    decided: (draft) => parts.decided?.(draft),
    committed: (draft) => parts.committed?.(draft),
    background: async () => parts.background?.(),
    close: async () => parts.close?.(),
    problem: () => parts.problem?.(),
    inspect: () => parts.inspect?.() ?? {},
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

function unknownKind({ name }: ActorContract, kind: string): CodedError {
  return new CodedError(
    'internal_error',
    `The actor ${name} has no handler for message kind ${kind}.`,
  );
}
