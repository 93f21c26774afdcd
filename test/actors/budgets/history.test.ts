/** Daily totals and the ranking by usage, on both backends. */
import { Temporal } from 'temporal-polyfill';
import { budgets, type UsageRecord } from '#actors/budgets/contract.js';
import { AMOUNT_MAX } from '#actors/budgets/schemas.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';
import { holdOf, item } from './fixtures/budget-calls.js';

const ZONE = 'America/New_York';
const DAY_MS = 86_400_000;
const BY = { type: 'admin', id: 'root' };
const WANTED = {
  actors: ['budgets'],
  policy: {
    'budgets.yaml': `budgets:
  - {name: spend, unit: tokens, period: month, zone: ${ZONE}, limit: 1000, subjects: user}`,
  },
} as const;

const used = (amount: number, atMs: number, subject = 'ann'): UsageRecord => ({
  ...item('spend', amount, subject),
  atMs,
});

function report(
  { ask }: BackendReplica,
  batchId: string,
  records: UsageRecord[],
): Promise<unknown> {
  return ask(budgets).addUsage({ gateway: 'gw_1', batchId, records });
}

async function totals({ ask }: BackendReplica, range: object = {}): Promise<(number | null)[]> {
  return (await ask(budgets).history({ budget: 'spend', ...range })).days.map((day) => day.used);
}

onEachBackend(
  'days follow the time zone through both clock changes',
  WANTED,
  async (one, two, t) => {
    let shiftMs = 0;
    let change = Temporal.Now.zonedDateTimeISO(ZONE);
    for (const round of ['first', 'second']) {
      change = change.getTimeZoneTransition('next') as Temporal.ZonedDateTime;
      const start = change.startOfDay();
      const startMs = start.epochMilliseconds;
      const endMs = start.add({ days: 1 }).epochMilliseconds;
      t.not(endMs - startMs, DAY_MS);
      const passMs = endMs + DAY_MS + 3_600_000 - Date.now() - shiftMs;
      await one.pass(passMs);
      shiftMs += passMs;
      const records = [
        used(1, startMs - 1),
        used(20, startMs),
        used(300, endMs - 1),
        used(4_000, endMs),
      ];
      await Promise.all([report(one, round, records), report(two, round, records)]);
      await report(two, round, records);
      await report(two, `${round}-bob`, [used(50_000, startMs, 'Bob')]);
      const from = start.toPlainDate().subtract({ days: 2 }).toString();
      t.strictSame(await totals(two, { from, subject: 'ANN' }), [null, 1, 320, 4_000, null]);
      t.strictSame(await totals(one, { from, subject: 'bob' }), [null, 0, 50_000, 0, null]);
      t.strictSame(await totals(one, { from }), [null, 1, 50_320, 4_000, null]);
    }
  },
);

onEachBackend(
  'holds count when settled, adjustments separately, and rows expire',
  WANTED,
  async (one, two, t) => {
    const nowMs = Date.now();
    await one.ask(budgets).hold(holdOf('h', item('spend', 500)));
    t.strictSame(
      (await totals(two)).filter((day) => day !== null),
      [],
      'a hold is not reported usage',
    );
    await report(two, 'b', [{ ...used(70, nowMs), hold: 'h' }, used(9, nowMs - 8 * DAY_MS)]);
    await one.ask(budgets).adjust({ ...item('spend', -100), reason: 'refund', by: BY });
    const { days, zone } = await two.ask(budgets).history({ budget: 'spend', subject: 'ann' });
    const sum = (field: 'used' | 'adjusted'): number =>
      days.reduce((all, day) => all + (day[field] ?? 0), 0);
    t.strictSame([zone, days.length, sum('used'), sum('adjusted')], [ZONE, 30, 70, -70]);
    const range = { to: days.at(-1)?.date };
    await one.pass(95 * DAY_MS);
    t.ok((await totals(two, range)).includes(70));
    await one.pass(2 * DAY_MS);
    t.notOk((await totals(two, range)).includes(70));
  },
);

onEachBackend('huge amounts saturate and never block usage', WANTED, async (one, two, t) => {
  const records = Array.from({ length: 10 }, () => used(AMOUNT_MAX, Date.now()));
  for (const batch of ['a', 'b', 'c']) await report(one, batch, records);
  t.ok((await totals(two, { subject: 'ann' })).includes(Number.MAX_SAFE_INTEGER));
});

onEachBackend(
  'subjects are ranked across storage pages, ties by name',
  WANTED,
  async (one, two, t) => {
    const all = Array.from({ length: 620 }, (_, at) =>
      used((at * 37) % 1_010, Date.now(), `u${at}`),
    );
    all.push(used(37, Date.now(), 'tie'));
    await report(one, 'b', all);
    const found: string[] = [];
    let after: { used: number; subject: string } | undefined;
    do {
      const page = await two.ask(budgets).ranked({ budget: 'spend', limit: 100, after });
      found.push(...page.map(({ subject }) => subject));
      after = page[99];
    } while (after !== undefined);
    all.sort((a, b) => b.amount - a.amount || (a.subject < b.subject ? -1 : 1));
    t.strictSame(
      found,
      all.map(({ subject }) => subject),
    );
    const [summary] = await one.ask(budgets).summaries();
    t.equal(
      summary?.used,
      all.reduce((sum, { amount }) => sum + amount, 0),
    );
    t.equal(summary?.exhausted.count, all.filter(({ amount }) => amount >= 1_000).length);
  },
);
