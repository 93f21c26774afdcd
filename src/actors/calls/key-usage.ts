/** The last use and the recent spend of API keys, from the daily totals. */
import { type CallStore, TOTALS_DAYS } from './call-store.js';
import type { KeyUsage, KeyUsageQuery } from './contract.js';
import { addDays } from './days.js';
import { firstKeptDay } from './state.js';

/** Omits the keys without a billed call. */
export async function keyUsage(
  store: CallStore,
  { ids, days, findsEarlierUse }: KeyUsageQuery,
  today: string,
): Promise<KeyUsage[]> {
  const recent = await usageBetween(store, ids, addDays(today, 1 - days), today);
  const idle = findsEarlierUse ? ids.filter((id) => !recent.has(id)) : [];
  const earlier = await usageBetween(store, idle, firstKeptDay(today), addDays(today, -days));
  return [...recent.values(), ...[...earlier.values()].map((one) => ({ ...one, microusd: 0 }))];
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
