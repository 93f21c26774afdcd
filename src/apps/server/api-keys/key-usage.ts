/**
 * Adds to API keys what other modules know about them: their recent usage from the call records,
 * and their standing in a budget.
 */

import { type ApiKey, apiKeys, type KnownKey } from '#actors/api-keys/contract.js';
import { standingIn } from '#actors/api-keys/key-limit.js';
import { type listedApiKey, USAGE_DAYS } from '#actors/api-keys/schemas.js';
import { budgets } from '#actors/budgets/contract.js';
import { budgetOfKey } from '#actors/budgets/key-subjects.js';
import { calls } from '#actors/calls/contract.js';
import type { Info } from '#http/schema/info.js';
import type { Ask } from '#runtime/actors/contract.js';
import { RecentMap } from '#runtime/collections/recent-map.js';
import { HOUR_MS } from '#runtime/time/units.js';

/**
 * How long it is cached whether a key is in use. Every prompt and overview needs that, and it reads
 * storage.
 */
const CACHED_MS = { used: HOUR_MS, unused: 10_000 };
const CACHED_KEYS_MAX = 10_000;

/** Whether each key is in use, by key ID. `untilMs` is on the monotonic clock. */
const knownUse = new RecentMap<string, { isUsed: boolean; untilMs: number }>(CACHED_KEYS_MAX);

export async function withUsage(
  ask: Ask,
  keys: readonly KnownKey[],
): Promise<Info<typeof listedApiKey>[]> {
  const ids = keys.map(({ id }) => id);
  const [usage, defined] = await Promise.all([
    ask(calls).keyUsage({ ids, days: USAGE_DAYS, findsEarlierUse: true }),
    ask(budgets).list(),
  ]);
  const byId = new Map(usage.map(({ id, ...used }) => [id, used]));
  const each = keys.map(async (key) => {
    const budget = budgetOfKey(defined, key.limitedIn);
    return {
      ...key,
      microusd: 0,
      ...byId.get(key.id),
      ...(budget && { budget: await standingIn(ask, budget, key.id) }),
    };
  });
  return Promise.all(each);
}

/** The keys that are in use and will soon expire, soonest first. */
export async function expiringKeys(ask: Ask, monotonicMs: number, of?: string): Promise<ApiKey[]> {
  const keys = await ask(apiKeys).expiring({ of });
  const ids = keys
    .map(({ id }) => id)
    .filter((id) => (knownUse.get(id)?.untilMs ?? -Infinity) <= monotonicMs);
  if (ids.length > 0) {
    const usage = await ask(calls).keyUsage({ ids, days: USAGE_DAYS, findsEarlierUse: false });
    const used = new Set(usage.map(({ id }) => id));
    for (const id of ids) {
      const isUsed = used.has(id);
      knownUse.set(id, { isUsed, untilMs: monotonicMs + CACHED_MS[isUsed ? 'used' : 'unused'] });
    }
  }
  return keys.filter(({ id }) => knownUse.get(id)?.isUsed);
}
