/**
 * The budgets actor enforces spending limits. Before a model call, a gateway reserves its likely
 * cost (a hold); afterward it reports the actual usage. This file connects each call of the
 * contract to its logic, and names the database rows that the call must lock.
 *
 * Changes budget usage, which all replicas share, through `writer.ts`. It appends to no stream: a
 * write batch locks the rows it names (holds, then usage, each sorted; new IDs need no lock),
 * decides in queue order and writes each row once. It follows the gateways stream to reject
 * requests from removed gateways, and the granted raises, which add to limits (`raises.ts`).
 *
 * Calls: `contract.ts`. Budget definitions: `budgets.yaml` (`settings.ts`). Rows: `state.ts`,
 * `hold-rows.ts`, `finished-ids.ts`. Logic: `holds.ts`, `usage.ts`, `admin/`. A crash loses
 * nothing, because all usage is in storage. Bounds: `ROWS_MAX` rows per commit, and `capacity.ts`.
 */

import { linksView } from '#identity/bindings/shared-views.js';
import { teamsFile } from '#policy/files/teams-file.js';
import { ACTOR_BOUNDS, type ActorDefinition } from '#runtime/actors/actor.js';
import type { WriteOf } from '#runtime/actors/contract.js';
import { problemError } from '#runtime/problem.js';
import type { Followed } from '#runtime/streams/followed.js';
import { EMPTY_VIEWS } from '#runtime/streams/shared-view.js';
import { type DocumentKey, documentName, newRow, type RowKey } from '#storage/store.js';
import type { StreamRead } from '#storage/writes/actor-hooks.js';
import type { Decide, SettingsEnvironment, Writes } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { groupsView } from '../directory/views/user-groups.js';
import { GATEWAYS_STREAM, GatewaysState, requireLiveGateway } from '../gateways/views/state.js';
import {
  adjustUse,
  endHidingOverrides,
  leftoverSubjects,
  removeLimit,
  setLimit,
} from './admin/limits.js';
import { listHolds, releaseAsAdmin } from './admin/open-holds.js';
import { purgeCounters } from './admin/purge.js';
import { AMOUNT_PERIODS, AmountPeriods } from './amount-periods.js';
import {
  type AcknowledgeUsage,
  type AddUsage,
  type BudgetCaller,
  type BudgetSubject,
  budgets,
  type CreateHold,
  type CreateHolds,
  type PurgeCounters,
  type ReleaseHold,
} from './contract.js';
import { effectiveLimitsOf } from './effective-limits.js';
import { bitmapRows } from './finished-ids.js';
import { FIRST_PERIODS, FirstPeriods } from './first-periods.js';
import { holderRows, holdKey, itemsOf } from './hold-rows.js';
import { holdWithDecision, makeHolds, releaseHold } from './holds.js';
import { KeyStanding } from './key-standing.js';
import { Leftovers } from './leftovers.js';
import { overridesOf } from './override-scan.js';
import { PastBudgets, type PolicyHistory } from './past-budgets.js';
import { budgetProblems } from './problems.js';
import { BudgetReader } from './reading.js';
import { budgetsFile } from './settings.js';
import { usageKey } from './state.js';
import { canonicalSubject, chargedSubjects, type KnownBudgets } from './subjects.js';
import { TeamBudgets } from './team-budgets.js';
import { acknowledgeUsage, addUsage, batchKey } from './usage.js';
import { type GrantedRaises, raisesView } from './views/raises.js';
import { BudgetWriter } from './writer.js';

/** About 250 ms of PostgreSQL time, so a commit stays far below the timeouts under any backlog. */
const ROWS_MAX = 4_096;

const NOTE_FIRST_PERIODS = { kind: 'noteFirstPeriods', payload: undefined } as const;

interface Draft {
  readonly gateways: Followed<GatewaysState>;
  readonly writer: BudgetWriter;
  /** When this replica first wrote under this version of the budgets. */
  readonly loadedAtMs: number;
}

const WRITES: Writes<typeof budgets, Draft, KnownBudgets> = {
  hold: { rows: holdRows, decide: forGateway(holdWithDecision) },
  holdEach: {
    rows: ({ holds, gateway }, known) =>
      holds.flatMap(({ id, items }) => holdRows({ gateway, id, items }, known)),
    decide: forGateway(makeHolds),
  },
  release: { rows: releaseRows, decide: forGateway(releaseHold) },
  acknowledgeUsage: { rows: acknowledgedRows, decide: forGateway(acknowledgeUsage) },
  addUsage: { rows: usageRows, decide: forGateway(addUsage) },
  releaseAsAdmin: { rows: releaseRows, decide: withWriter(releaseAsAdmin) },
  purge: { rows: purgedRows, decide: withWriter(purgeCounters) },
  noteFirstPeriods: {
    rows: () => [FIRST_PERIODS],
    decide: ({ writer }) => writer.noteFirstPeriods(),
  },
  noteAmountPeriods: {
    rows: (teams, known) => [AMOUNT_PERIODS, ...teams.flatMap((team) => subjectRow(team, known))],
    decide: ({ writer, loadedAtMs }, teams) => {
      if (endHidingOverrides(writer, teams, loadedAtMs)) writer.noteAmountPeriods();
    },
  },
  setLimit: { rows: subjectRow, decide: withWriter(setLimit) },
  removeLimit: {
    rows: (request, known) =>
      known.has(request.budget)
        ? subjectRow(request, known)
        : leftoverSubjects(request).map((subject) => usageKey(request.budget, subject)),
    decide: withWriter(removeLimit),
  },
  adjust: { rows: subjectRow, decide: withWriter(adjustUse) },
};

export function budgetsActor(
  environment: SettingsEnvironment,
  history: PolicyHistory,
): ActorDefinition {
  const { store, settings } = environment;
  let standing = new KeyStanding();
  let raises: Followed<GrantedRaises> = EMPTY_VIEWS.use(raisesView);
  const firstPeriods = new FirstPeriods(store);
  const amountPeriods = new AmountPeriods(store);
  const teamBudgets = new TeamBudgets(
    settings,
    {
      find: (id) => standing.find(id),
      isWorking: (key, nowMs) => standing.isWorking(key, nowMs),
    },
    firstPeriods,
  );
  const leftovers = new Leftovers(store, settings, teamBudgets, new PastBudgets(store, history));
  const known = (): KnownBudgets => {
    if (settings.isAwaited) throw problemError(budgetProblems.budgets_awaited);
    return teamBudgets.known;
  };
  const hasBudgets = (): boolean => !settings.isAwaited && settings.of(budgetsFile).size > 0;
  const unnotedAmounts = async () => (hasBudgets() ? amountPeriods.unnoted(known()) : null);
  let unnoted: readonly BudgetSubject[] | null = null;
  return streamActor(
    budgets,
    environment,
    () => {
      const reader = new BudgetReader(store, known);
      return {
        follows: [GATEWAYS_STREAM],
        appendsTo: [],
        shares: [linksView, groupsView, raisesView, ...KeyStanding.views],
        emptyState: (views) => {
          raises = views.use(raisesView);
          teamBudgets.use({ links: views.use(linksView), groups: views.use(groupsView), raises });
          standing = new KeyStanding(views);
          return new GatewaysState();
        },
        apply: (state, record) => state.follow(record),
        prefetch: (batch) => checkedRows(batch, settings.of(budgetsFile)),
        reads: {
          check: (state, request, context) => {
            validateCaller(state, request, context.storeTimeMs);
            return reader.check(request, context);
          },
          list: () => reader.list(),
          subjects: (_, request, { storeTimeMs }) => reader.subjects(request, storeTimeMs),
          explain: (_, request, context) => reader.explain(request, context),
          ranked: (_, request, context) => reader.ranked(request, context),
          findSubjects: (_, request, { storeTimeMs }) => reader.findSubjects(request, storeTimeMs),
          summaries: (_, _none, { storeTimeMs }) => reader.summaries(storeTimeMs),
          outdatedLimits: (_, _none, { storeTimeMs }) => reader.outdatedLimits(storeTimeMs),
          overrides: async (_, names, { storeTimeMs }) => {
            const scanned = [...known().values()].filter(({ name }) => names.includes(name));
            const found = await Array.fromAsync(scanned, (one) =>
              overridesOf(store, one, storeTimeMs),
            );
            return found.flat();
          },
          leftoverOverrides: (_, _none, { storeTimeMs }) => leftovers.of(known(), storeTimeMs),
          countRaises: (_, name, { storeTimeMs }) =>
            [...raises.bySlot.values()].filter(
              ({ budget, untilMs }) => budget === name && untilMs > storeTimeMs,
            ).length,
          unconvertedAmounts: (_, _none, { storeTimeMs }) =>
            amountPeriods.unconverted(known(), storeTimeMs),
          unnotedAmounts,
          limitsOf: (_, request, { storeTimeMs }) => {
            const active = { teams: settings.of(teamsFile), budgets: known() };
            return effectiveLimitsOf(
              store,
              teamBudgets.under(request.under ?? active),
              request,
              storeTimeMs,
            );
          },
          history: (_, request, { storeTimeMs }) => reader.history(request, storeTimeMs),
          openHolds: (gateways, request, { storeTimeMs: nowMs }) =>
            listHolds({ store, gateways, known: known(), nowMs }, request),
          subjectNames: (_, request) => reader.subjectNames(request),
          heldItems: async (state, key, { storeTimeMs }) => {
            validateCaller(state, key, storeTimeMs);
            const [hold] = await store.documents([holdKey(key)]);
            return hold === undefined ? [] : itemsOf(hold.body);
          },
        },
        settings: known,
        needs: (batch) => ({ isOptimistic: batch.every(isHold) }),
        draft: (
          gateways: Followed<GatewaysState>,
          unit: OpenUnitOfWork,
          known: KnownBudgets,
        ): Draft => {
          const loadedAtMs = teamBudgets.loadedAtMs(known, unit.nowMs);
          return { gateways, writer: new BudgetWriter(unit, known), loadedAtMs };
        },
        writes: WRITES,
        decided: ({ writer }) => writer.finish(),
        background: async () => {
          if (!hasBudgets()) return;
          await firstPeriods.load();
          unnoted = await unnotedAmounts();
        },
        due: () => [
          ...(firstPeriods.isMissing && hasBudgets() ? [NOTE_FIRST_PERIODS] : []),
          ...(unnoted !== null && hasBudgets()
            ? [{ kind: 'noteAmountPeriods', payload: unnoted } as const]
            : []),
        ],
        problem: () => (settings.isAwaited ? 'is waiting for the policy' : undefined),
        inspect: () => ({ budgets: settings.of(budgetsFile).size }),
      };
    },
    { writeBatchMax: ROWS_MAX, writeLane: { ...ACTOR_BOUNDS.writeLane, weigh: maxRowCount } },
  );
}

/** Throws `token_unknown` if the request has a gateway token that is not valid for that gateway. */
function validateCaller(
  gateways: Followed<GatewaysState>,
  { gateway = '', gatewayToken }: Partial<BudgetCaller>,
  nowMs: number,
): void {
  if (gatewayToken !== undefined) requireLiveGateway(gateways, gateway, gatewayToken, nowMs);
}

/** A gateway's token is verified in the write itself, which saves its route a call. */
function forGateway<Request extends BudgetCaller, Result>(
  decide: Decide<BudgetWriter, Request, Result>,
): Decide<Draft, Request, Result> {
  return ({ gateways, writer }, request) => {
    validateCaller(gateways, request, writer.unit.nowMs);
    return decide(writer, request);
  };
}

function withWriter<Request, Result>(
  decide: Decide<BudgetWriter, Request, Result>,
): Decide<Draft, Request, Result> {
  return ({ writer }, request) => decide(writer, request);
}

function isHold({ kind }: WriteOf<typeof budgets>): boolean {
  return kind === 'hold' || kind === 'holdEach';
}

/**
 * An upper bound on the rows that a write locks, ignoring bitmaps and alternate subject spellings.
 * The real number is often lower, because records share subjects.
 */
function maxRowCount({ kind, payload }: WriteOf<typeof budgets>): number {
  if (kind === 'addUsage') return 1 + 2 * payload.records.length;
  if (kind === 'acknowledgeUsage') return 1 + payload.batchIds.length;
  if (kind === 'noteAmountPeriods') return 1 + payload.length;
  if (kind === 'purge') return 1 + payload.subjects.length;
  if (kind === 'holdEach') return holdRowCount(payload.holds);
  return kind === 'hold' ? holdRowCount([payload]) : 2;
}

/** The distinct rows that a batch's `check` calls read. */
function checkedRows(
  batch: readonly StreamRead<typeof budgets>[],
  known: KnownBudgets,
): DocumentKey[] | undefined {
  const rows = new Map<string, DocumentKey>();
  for (const { kind, payload } of batch) {
    if (kind !== 'check' || !known.has(payload.budget)) continue;
    const key = canonicalUseKey(payload, known);
    rows.set(documentName(key), key);
  }
  return rows.size === 0 ? undefined : [...rows.values()];
}

function holdRowCount(holds: CreateHolds['holds']): number {
  return holds.reduce((sum, { items }) => sum + 1 + items.length, 0);
}

function holdRows(hold: Omit<CreateHold, 'ttlMs'>, known: KnownBudgets): RowKey[] {
  const key = holdKey(hold);
  const uses = hold.items.map((item) => canonicalUseKey(item, known));
  return [newRow(key), ...bitmapRows(key), ...holderRows(hold.gateway), ...uses];
}

function releaseRows(hold: ReleaseHold): RowKey[] {
  const key = holdKey(hold);
  const uses = hold.items.map(({ budget, subject }) => usageKey(budget, subject));
  return [key, ...bitmapRows(key), ...uses];
}

function acknowledgedRows({ gateway, batchIds }: AcknowledgeUsage): RowKey[] {
  const keys = batchIds.map((batchId) => batchKey({ gateway, batchId }));
  return keys.flatMap((key) => [key, ...bitmapRows(key)]);
}

function purgedRows({ budget, subjects }: PurgeCounters): RowKey[] {
  return subjects.map((subject) => usageKey(budget, subject));
}

function usageRows(usage: AddUsage, known: KnownBudgets): RowKey[] {
  const { gateway, records } = usage;
  const rows = records.flatMap((record) => {
    if (record === null) return [];
    const { budget, hold: id } = record;
    if (id === undefined) return subjectRow(record, known);
    const charged = chargedSubjects(known, record).map((subject) => usageKey(budget, subject));
    const key = holdKey({ gateway, id });
    return [key, ...bitmapRows(key), ...charged];
  });
  const batch = batchKey(usage);
  return [newRow(batch), ...bitmapRows(batch), ...rows];
}

function subjectRow(request: BudgetSubject, known: KnownBudgets): DocumentKey[] {
  return [canonicalUseKey(request, known)];
}

function canonicalUseKey({ budget, subject }: BudgetSubject, known: KnownBudgets): DocumentKey {
  const definition = known.get(budget);
  return usageKey(budget, definition ? canonicalSubject(definition, subject) : subject);
}
