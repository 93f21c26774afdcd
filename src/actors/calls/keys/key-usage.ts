/** Reads the last use and the recent spend of API keys from the daily totals. */
import { RecentMap } from '#runtime/collections/recent-map.js';
import type { KeyUsage, KeyUsageQuery } from '../contract.js';
import { type CallStore, TOTALS_DAYS } from '../records/call-store.js';
import { firstKeptDay } from '../state.js';
import { addDays } from '../totals/days.js';

/** The size of the cache: twenty pages of the key list, in about 2 MB. */
const IDLE_KEYS_CACHED = 10_000;

export class KeyUsageReader {
  /**
   * Caches the day on which an idle key was last used, or '' for never, under
   * `<last day searched> <key ID>`. Finding that day reads a year of all users’ totals. The result
   * stays valid because gateways retry records for only a week, so older totals no longer change.
   */
  private readonly earlierUse = new RecentMap<string, string>(IDLE_KEYS_CACHED);

  constructor(private readonly store: Pick<CallStore, 'spend'>) {}

  /**
   * Returns the usage of the keys that made a call. `unbilled` has, by key, the last day with a
   * call that the totals lack.
   */
  async read(
    unbilled: ReadonlyMap<string, string>,
    { ids, days, findsEarlierUse }: KeyUsageQuery,
    today: string,
  ): Promise<KeyUsage[]> {
    const from = addDays(today, 1 - days);
    const usageByKey = await usageBetween(this.store, ids, from, today);
    const idle = findsEarlierUse ? ids.filter((id) => !usageByKey.has(id)) : [];
    const earlier = await this.lastUse(idle, firstKeptDay(today), addDays(today, -days));
    for (const [id, lastUsedOn] of earlier) {
      if (lastUsedOn) usageByKey.set(id, { id, lastUsedOn, microusd: 0 });
    }
    for (const [id, day] of unbilled) {
      const { lastUsedOn = '', microusd = 0 } = usageByKey.get(id) ?? {};
      const isWanted = findsEarlierUse || day >= from;
      if (isWanted && day > lastUsedOn) usageByKey.set(id, { id, lastUsedOn: day, microusd });
    }
    return [...usageByKey.values()];
  }

  private async lastUse(ids: readonly string[], from: string, to: string) {
    const days = new Map(ids.map((id) => [id, this.earlierUse.get(`${to} ${id}`)]));
    const unknown = ids.filter((id) => days.get(id) === undefined);
    const usageByKey = await usageBetween(this.store, unknown, from, to);
    for (const id of unknown) {
      const day = usageByKey.get(id)?.lastUsedOn ?? '';
      days.set(id, day);
      this.earlierUse.set(`${to} ${id}`, day);
    }
    return days;
  }
}

async function usageBetween(
  store: Pick<CallStore, 'spend'>,
  ids: readonly string[],
  from: string,
  to: string,
): Promise<Map<string, KeyUsage>> {
  const usageByKey = new Map<string, KeyUsage>();
  if (ids.length === 0) return usageByKey;
  const rows = await store.spend({
    from,
    to,
    by: ['key', 'day'],
    filter: {},
    only: { dimension: 'key', values: ids, omitsOthers: true },
    limit: ids.length * TOTALS_DAYS,
  });
  for (const { group, microusd } of rows) {
    const [id, day] = group;
    if (!id || !day) continue;
    const known = usageByKey.get(id);
    const lastUsedOn = known !== undefined && known.lastUsedOn > day ? known.lastUsedOn : day;
    usageByKey.set(id, { id, lastUsedOn, microusd: microusd + (known?.microusd ?? 0) });
  }
  return usageByKey;
}
