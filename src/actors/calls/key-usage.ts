/** The last use and the recent spend of API keys. */
import { type CallStore, TOTALS_DAYS } from './call-store.js';
import type { KeyUsage, KeyUsageQuery } from './contract.js';
import { addDays } from './days.js';
import { firstKeptDay } from './state.js';

/** Omits the keys without a call. `unbilled` has the last days of calls that the totals lack. */
export async function keyUsage(
  store: CallStore,
  unbilled: ReadonlyMap<string, string>,
  { ids, days, findsEarlierUse }: KeyUsageQuery,
  today: string,
): Promise<KeyUsage[]> {
  const from = addDays(today, 1 - days);
  const found = await usageBetween(store, ids, from, today);
  const idle = findsEarlierUse ? ids.filter((id) => !found.has(id)) : [];
  const earlier = await usageBetween(store, idle, firstKeptDay(today), addDays(today, -days));
  for (const [id, one] of earlier) found.set(id, { ...one, microusd: 0 });
  for (const [id, day] of unbilled) {
    const { lastUsedOn = '', microusd = 0 } = found.get(id) ?? {};
    const isWanted = findsEarlierUse || day >= from;
    if (isWanted && day > lastUsedOn) found.set(id, { id, lastUsedOn: day, microusd });
  }
  return [...found.values()];
}

async function usageBetween(
  store: CallStore,
  ids: readonly string[],
  from: string,
  to: string,
): Promise<Map<string, KeyUsage>> {
  const found = new Map<string, KeyUsage>();
  if (ids.length === 0) return found;
  const rows = await store.spend({
    from,
    to,
    by: ['key', 'day'],
    filter: {},
    only: { dimension: 'key', values: ids },
    // All other calls are one more group on each day.
    limit: (ids.length + 1) * TOTALS_DAYS,
  });
  for (const { group, microusd } of rows) {
    const [id, day] = group;
    if (!id || !day) continue;
    const known = found.get(id);
    const lastUsedOn = known !== undefined && known.lastUsedOn > day ? known.lastUsedOn : day;
    found.set(id, { id, lastUsedOn, microusd: microusd + (known?.microusd ?? 0) });
  }
  return found;
}
