/**
 * `halo-shadow` repeats real calls with a candidate model, to compare the responses. This actor
 * runs in that program, and limits what the extra calls of all its processes cost together.
 *
 * Owns no stream. A reservation is a hold on a budget that never resets (`../budgets/holds.ts`). A
 * batch of jobs is reserved in one commit before any of its calls is made. A call's cost and its
 * pair (the stored result to compare) are also written in one commit. An unsettled reservation
 * stays fully charged, because its call may have been billed.
 *
 * Calls: `contract.ts`. Rows: `state.ts`. A crash loses nothing, because the actor keeps no state.
 * Bounds: `ROWS_MAX` rows per commit.
 */

import { ACTOR_BOUNDS, type ActorDefinition } from '#runtime/actors/actor.js';
import type { WriteOf } from '#runtime/actors/contract.js';
import { fromJson } from '#runtime/json.js';
import type { Log } from '#runtime/log/log.js';
import { DAY_MS } from '#runtime/time/units.js';
import { newRow, type Store } from '#storage/store.js';
import { documentActor } from '#storage/writes/actors.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { requireRoom } from '../budgets/capacity.js';
import { makeHold, settleHold } from '../budgets/holds.js';
import { BudgetReader } from '../budgets/reading.js';
import type { KnownBudgets } from '../budgets/subjects.js';
import { BudgetWriter } from '../budgets/writer.js';
import {
  type JobPair,
  type Reserve,
  type Settle,
  shadowBudget,
  type WantedCall,
} from './contract.js';
import {
  budgetOf,
  jobKey,
  LAST_POSITION,
  listPairs,
  putPair,
  reservationKey,
  reservationOf,
  type StoredJob,
  spendKey,
  spendOf,
} from './state.js';

/** Same bound as the budgets actor: keeps a commit far below PostgreSQL's timeouts. */
const ROWS_MAX = 4_096;
/** A reservation's TTL. It exceeds the longest candidate call. */
const RESERVATION_MS = 900_000;
/** Idempotency window: a repeated job gets the same response for this long. */
const JOB_KEPT_MS = DAY_MS;

export interface ShadowBudgetEnvironment {
  readonly store: Store;
  readonly log: Log;
  readonly scope: string;
  /** The scope's spending limit, in microusd. */
  readonly limit: number;
  readonly retentionMs: number;
}

interface Draft {
  readonly unit: OpenUnitOfWork;
  readonly budgets: BudgetWriter;
}

export function shadowBudgetActor(environment: ShadowBudgetEnvironment): ActorDefinition {
  const { store, log, scope, limit } = environment;
  const known: KnownBudgets = new Map([[scope, budgetOf(scope, limit)]]);
  return documentActor(
    shadowBudget,
    { store, log, evidence: NO_AUDIT_LOG },
    () => {
      const reader = new BudgetReader(store, () => known);
      return {
        reads: {
          standing: async (_asked, { storeTimeMs }) => {
            const { used, held } = await reader.explain(spendOf(scope, 0), { storeTimeMs });
            return { scope, limit, used, held };
          },
          pairs: ({ after, limit: most }) => listPairs(store, after, most),
        },
        draft: (unit): Draft => ({
          unit,
          budgets: new BudgetWriter(unit, known),
        }),
        writes: {
          reserve: {
            rows: ({ job, calls }) => [
              newRow(jobKey(scope, job)),
              spendKey(scope),
              ...calls.flatMap((call) => ('pair' in call ? newRow(reservationKey(call.pair)) : [])),
            ],
            decide: (draft, request) => reserve(draft, scope, request),
          },
          settle: {
            rows: ({ pair }) => [reservationKey(pair), spendKey(scope), LAST_POSITION],
            decide: (draft, request) => settle(draft, environment, request),
          },
        },
        decided: ({ budgets }) => budgets.putChanged(),
        inspect: () => ({ scope }),
      };
    },
    { writeBatchMax: ROWS_MAX, writeLane: { ...ACTOR_BOUNDS.writeLane, weigh: rowsOf } },
  );
}

function rowsOf({ kind, payload }: WriteOf<typeof shadowBudget>): number {
  return kind === 'reserve' ? 1 + payload.calls.length : 3;
}

function reserve(
  { unit, budgets }: Draft,
  scope: string,
  { job, calls }: Reserve,
): readonly JobPair[] {
  const key = jobKey(scope, job);
  const before = unit.document(key);
  if (before !== undefined) return (fromJson(before) as StoredJob).pairs;
  requireRoom(unit, 'hold');
  const reserveCall = (call: WantedCall): JobPair => {
    if (!('pair' in call)) return call;
    const { candidate, pair, amount } = call;
    const items = [spendOf(scope, amount)];
    const { gateway, id } = reservationOf(pair);
    const made = makeHold(budgets, { gateway, id, items, ttlMs: RESERVATION_MS });
    return made.allowed ? { candidate, pair, reserved: amount } : { candidate, reason: 'budget' };
  };
  const stored: StoredJob = { pairs: calls.map(reserveCall) };
  unit.putDocument(key, JSON.stringify(stored), unit.nowMs + JOB_KEPT_MS);
  return stored.pairs;
}

function settle(
  { unit, budgets }: Draft,
  { scope, retentionMs }: ShadowBudgetEnvironment,
  { pair, charged, kept }: Settle,
): boolean {
  const result = settleHold(budgets, reservationOf(pair), spendOf(scope, charged), 'open');
  if (result === 'unknown') return false;
  if (kept !== undefined) putPair(unit, pair, kept, unit.nowMs + retentionMs);
  return true;
}

/** Shadow spend is not audited, because this program has no signing key. */
const NO_AUDIT_LOG: EvidenceRecorder = {
  event: () => throwNoAuditLog(),
  mask: (_field, text) => text,
  maskData: () => ({}),
  matchesIn: () => [],
  maskOf: () => '',
  hmac: () => throwNoAuditLog(),
  isHmac: () => false,
  encrypt: () => throwNoAuditLog(),
  decrypt: () => undefined,
};

function throwNoAuditLog(): never {
  throw new Error('This program does not write an audit log.');
}
