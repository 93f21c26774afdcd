/** A key's last use, and the limit that its owner chose, on both backends. */
import { budgets } from '#actors/budgets/contract.js';
import { calls, type RecordedCall } from '#actors/calls/contract.js';
import { systemClock } from '#runtime/time/clock.js';
import { DAY_MS } from '#runtime/time/units.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';

const NOW_MS = systemClock.wallMs();
const dayOf = (daysAgo: number) => new Date(NOW_MS - daysAgo * DAY_MS).toISOString().slice(0, 10);

function call(key: string, daysAgo: number, more: Partial<RecordedCall> = {}): RecordedCall {
  const atMs = NOW_MS - daysAgo * DAY_MS;
  return { requestId: `req_${key}_${daysAgo}`, atMs, kind: 'tool', outcome: 'ok', key, ...more };
}

onEachBackend('a call without a cost counts as use', { actors: ['calls'] }, async (one, two, t) => {
  const billed = { kind: 'model', microusd: 5 } as const;
  const records = [call('mcp', 1), call('old', 40), call('both', 3, billed), call('both', 2)];
  await one.ask(calls).add({ batchId: 'first', records });
  await two.ask(calls).add({ batchId: 'late', records: [call('mcp', 4)] });
  const usage = async (findsEarlierUse: boolean) => {
    const ids = ['both', 'mcp', 'old', 'unused'];
    const found = await two.ask(calls).keyUsage({ ids, days: 30, findsEarlierUse });
    return found.map(({ id, lastUsedOn, microusd }) => `${id} ${lastUsedOn} ${microusd}`).sort();
  };
  const recent = [`both ${dayOf(2)} 5`, `mcp ${dayOf(1)} 0`];
  t.strictSame(await usage(false), recent);
  t.strictSame(await usage(true), [...recent, `old ${dayOf(40)} 0`]);
});

const withDefault = (limit: number) => ({
  'budgets.yaml': JSON.stringify({
    budgets: [{ name: 'keys', per: 'key', unit: 'microusd', period: 'month', limit }],
  }),
});

onEachBackend(
  'an owner’s limit follows a lower default, and an administrator’s does not',
  { actors: ['budgets'], policy: withDefault(500) },
  async (one, _two, t) => {
    const by = { type: 'user', id: 'olga' } as const;
    const initial = { budget: 'keys', limit: 400, reason: 'A new key.', isInitial: true, by };
    await one.ask(budgets).setLimit({ subject: 'key_own', onlyLowers: true, ...initial });
    await one.ask(budgets).setLimit({ subject: 'key_given', onlyLowers: false, ...initial });
    const limitsWith = async (limit: number) => {
      const { ask } = await one.another(withDefault(limit));
      const limitOf = async (subject: string) =>
        (await ask(budgets).explain({ budget: 'keys', subject })).limit;
      return [await limitOf('key_own'), await limitOf('key_given')];
    };
    t.strictSame(await limitsWith(100), [100, 400]);
    t.strictSame(await limitsWith(900), [400, 400]);
  },
);
