/** The counts of policy rules, and the searches that lead from a number to its calls. */
import root from 'tap';
import { openCallStore } from '#actors/calls/actor.js';
import { calls, type RecordedCall } from '#actors/calls/contract.js';
import { hourlyCounts } from '#actors/calls/rules/rule-counts.js';
import { rulesOf } from '#client/calls/call-rules.js';
import { systemClock } from '#runtime/time/clock.js';
import { DAY_MS, HOUR_MS } from '#runtime/time/units.js';
import { matches } from '#test/fixtures/match.js';
import {
  type BackendReplica,
  onEachBackend,
  onPostgres,
} from '#test/fixtures/replicas/each-backend.js';

const WANTED = { actors: ['calls'] } as const;
const START_MS = systemClock.wallMs() - 3 * HOUR_MS;

function call(number: number, more: object = {}): RecordedCall {
  const requestId = `req_${String(number).padStart(6, '0')}`;
  return { requestId, atMs: START_MS + number, kind: 'hook', outcome: 'ok', user: 'ann', ...more };
}

async function countsOn({ ask }: BackendReplica): Promise<Record<string, number>> {
  const { counts } = await ask(calls).ruleCounts();
  return Object.fromEntries(counts.map((one) => [`${one.rule}:${one.outcome}`, one.calls]));
}

/**
 * Stores records, in blocks with the file backend. It bypasses the actor, whose background pruning
 * would be a second writer of the blocks.
 */
async function storeInBlocks({ store }: BackendReplica, records: RecordedCall[]): Promise<void> {
  const opened = openCallStore(store, systemClock);
  const ruleCounts = hourlyCounts(records, 7 * DAY_MS);
  await opened.add({ batchId: undefined, records, totals: [], ruleCounts });
  while (await opened.prune({ sinceMs: 0, recordsMax: 1e6, firstDay: '2000-01-01' }));
}

root.test('the reasons of a decision become rules', async (t) => {
  t.strictSame(rulesOf(['confirmation_required', 'halod_outdated', 'a/b.1', 'mandate_expired']), [
    'a/b.1',
  ]);
  t.strictSame(rulesOf(['evaluation_failed:x', 'x', 'evaluation_failed: a crash']), [
    'x',
    'evaluation_failed',
  ]);
  t.strictSame(rulesOf(['request_invalid: there is no "ann"']), ['request_invalid']);
  t.equal(rulesOf(['killed:agent/a']), undefined);
});

onEachBackend(
  'a week’s counts survive a restart, and a retry adds nothing',
  WANTED,
  async (one, _, t) => {
    const denied = { outcome: 'would_deny', rules: ['keys', 'home'] };
    const records = [
      call(1, denied),
      call(2, { ...denied, rules: ['keys'], atMs: START_MS - 6 * DAY_MS }),
      call(3, { ...denied, atMs: START_MS - 7 * DAY_MS }),
      call(4, { outcome: 'policy_denied', rules: ['keys', 'keys'] }),
      call(5, { rules: ['permitted'] }),
    ];
    await one.ask(calls).add({ batchId: 'a', records });
    await one.ask(calls).add({ batchId: 'a', records });
    await one.ask(calls).add({ records: [call(6, denied)] });
    const expected = {
      'keys:would_deny': 3,
      'home:would_deny': 2,
      ':would_deny': 3,
      'keys:policy_denied': 1,
      ':policy_denied': 1,
    };
    t.strictSame(await countsOn(one), expected);
    const restarted = await one.another();
    t.strictSame(await countsOn(restarted), expected);
    await restarted.ask(calls).add({ records: [call(7, denied)] });
    matches(t, await countsOn(restarted), { 'keys:would_deny': 4 });
  },
);

onPostgres('replicas that count concurrently lose nothing', WANTED, async (one, two, t) => {
  const rules = ['a', 'b', 'c'];
  const adds = Array.from({ length: 60 }, (_, at) => {
    const record = call(at, {
      outcome: 'policy_denied',
      rules: at % 3 ? rules : rules.toReversed(),
    });
    return (at % 2 ? one : two).ask(calls).add({ batchId: `batch ${at}`, records: [record] });
  });
  await Promise.all(adds);
  t.strictSame(Object.values(await countsOn(two)), [60, 60, 60, 60]);
});

onEachBackend('older calls are found by rule, and sessions by cost', WANTED, async (one, _, t) => {
  const costly = (at: number) => ({ session: at < 900 ? 'old' : `s${at % 40}`, microusd: at % 40 });
  const records = Array.from({ length: 5_600 }, (_, at) => {
    const rules = at % 700 === 3 ? ['other', 'keys'] : ['keys-2'];
    const reason = '"rules":["keys"]';
    return call(at, at % 100 === 3 ? { outcome: 'would_deny', rules, reason } : costly(at));
  });
  const other = call(9_000, { user: 'bob', session: 'old', microusd: 1e6 });
  await storeInBlocks(one, [...records, other]);
  const { ask } = await one.another();
  await ask(calls).add({ records: [call(9_001, { session: 'old', microusd: 5 })] });
  const expected = records.filter(({ rules }) => rules?.includes('keys')).reverse();
  const first = await ask(calls).list({ filter: { rule: 'keys' }, limit: 5 });
  const rest = await ask(calls).list({ filter: { rule: 'keys' }, before: first.at(-1), limit: 5 });
  t.strictSame([...first, ...rest], expected);
  t.strictSame(await ask(calls).list({ filter: { rule: 'rules' }, limit: 5 }), []);
  const sum = (name: string) =>
    records.reduce((all, { session, microusd = 0 }) => all + (session === name ? microusd : 0), 0);
  matches(t, await ask(calls).costliestSessions({ filter: { user: 'ann' }, limit: 2 }), [
    { session: 'old', user: 'ann', microusd: sum('old') + 5 },
    { session: 's39', microusd: sum('s39') },
  ]);
});
