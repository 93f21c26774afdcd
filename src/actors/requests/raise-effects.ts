/** Keeps what a request for more budget shows in line with what its raise does. */

import { documentName, type Store } from '#storage/store.js';
import { measureOf } from '../budgets/raises.js';
import { type Budget, defaultLimit } from '../budgets/settings.js';
import { UsageRow, usageKey } from '../budgets/state.js';
import type { TeamBudgets } from '../budgets/team-budgets.js';
import type { GrantedRaise } from '../budgets/views/raises.js';
import type { RequestInfo } from './contract.js';
import type { RequestsState } from './state.js';

/** Marks the approved raises that add nothing now, such as one under a limit of 0. */
export async function withRaiseEffects(
  store: Pick<Store, 'documents'>,
  known: ReadonlyMap<string, Budget>,
  infos: readonly RequestInfo[],
  nowMs: number,
): Promise<readonly RequestInfo[]> {
  const keyOf = ({ item, raise, status }: RequestInfo) =>
    raise !== undefined && status === 'approved' ? usageKey(item, raise.subject) : undefined;
  const keys = infos.flatMap((info) => keyOf(info) ?? []);
  if (keys.length === 0) return infos;
  const distinct = new Map(keys.map((key) => [documentName(key), key]));
  const documents = await store.documents([...distinct.values()]);
  const bodies = new Map(documents.map((one) => [documentName(one), one.body]));
  return infos.map((info) => {
    const key = keyOf(info);
    if (key === undefined) return info;
    const row = new UsageRow(key.id, bodies.get(documentName(key)), nowMs);
    return hasEffect(info, known.get(info.item), row, nowMs) ? info : { ...info, suspended: true };
  });
}

function hasEffect(
  { id, decision }: RequestInfo,
  budget: Budget | undefined,
  row: UsageRow,
  nowMs: number,
): boolean {
  if (budget === undefined) return false;
  const isOwn = ({ request }: GrantedRaise): boolean => request === id;
  if (budget.raisesOf?.(row.subject).some(isOwn)) return row.of(budget).raises.some(isOwn);
  // The raise is stored as a part of the subject's override, which then has the request's end.
  const override = row.ownLimit(budget);
  if (override === undefined || override.untilMs !== decision?.endsAtMs) return false;
  const without = override.revertsTo?.limit ?? defaultLimit(budget, row.subject, nowMs);
  return !override.onlyLowers && override.limit > without;
}

/**
 * The raises whose budget is gone, or counts something else than at their approval. Replicas load a
 * change at different times, so a raise that is newer than this replica's budgets is left alone.
 */
export function outdatedRaises(
  { raises, byId, granted }: RequestsState,
  teamBudgets: TeamBudgets,
  nowMs: number,
): GrantedRaise[] {
  const { known } = teamBudgets;
  const loadedAtMs = teamBudgets.loadedAtMs(known, nowMs);
  return [...raises.bySlot.values()].filter(({ request: id, budget: name, measure, atMs }) => {
    // Only a granted request can be ended. Any other raise would stay due forever.
    const request = byId.get(id);
    if (request === undefined || !granted.has(request)) return false;
    const budget = known.get(name);
    return atMs <= loadedAtMs && (budget === undefined || measureOf(budget) !== measure);
  });
}
