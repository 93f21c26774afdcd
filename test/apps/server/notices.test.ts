import t from 'tap';
import { budgetNotice, signInNotices } from '#apps/server/self-service/notices.js';
import type { OwnBudget } from '#apps/server/self-service/own-budgets.js';
import { matches } from '../../fixtures/match.js';

const HOUR_MS = 3_600_000;
const DAILY = {
  name: 'spend',
  unit: 'microusd',
  period: 'day',
  limit: 1e8,
  subjects: 'user',
  alertAt: 0.8,
} as const;

function noticeAt(dollars: number, more: Partial<OwnBudget> = {}) {
  const usage = { budget: DAILY, subject: 'ann', limit: 1e8, used: dollars * 1e6, held: 0 };
  return budgetNotice({ ...usage, remaining: 0, resetAtMs: 5 * HOUR_MS, ...more }, 0);
}

t.test('a budget warns once per threshold, limit and period', async (t) => {
  t.equal(noticeAt(79.99), undefined);
  t.equal(noticeAt(99, { held: 20e6 }), undefined, 'holds do not count');
  matches(t, noticeAt(82.504), {
    text: 'Your budget “spend” is 82% used: $82.50 of $100.00. It resets in 5 hours. Ask for more:',
    expiresAtMs: 5 * HOUR_MS,
  });
  const ids = [80, 94, 95, 99].map((dollars) => noticeAt(dollars)?.id);
  t.strictSame(
    ids.map((id) => ids.indexOf(id)),
    [0, 0, 2, 2],
  );
  t.equal(noticeAt(100), undefined, 'a full budget has its denial');
  t.not(noticeAt(100, { limit: 1.2e8 })?.id, ids[0]);
});

t.test(
  'a shared budget is named with its subject, and a cap or a rate limit never warns',
  async (t) => {
    const team = { ...DAILY, per: 'team', subjects: 'any', period: '7d' } as const;
    matches(t, noticeAt(90, { budget: team, subject: 'shop' }), {
      text: /^The budget “spend” of the team shop is 90% used: .* oldest usage expires in 5 hours/,
      expiresAtMs: 7 * 24 * HOUR_MS,
    });
    t.equal(noticeAt(90, { budget: { ...DAILY, per: 'prompt' } }), undefined);
    t.equal(noticeAt(90, { budget: { ...DAILY, period: '1m' } }), undefined);
  },
);

t.test('a due sign-in is announced daily, and again in its last hours', async (t) => {
  const dueAtMs = 200 * HOUR_MS;
  const hours = Array.from({ length: 210 }, (_, hour) => hour * HOUR_MS);
  const notices = hours.flatMap((nowMs) => signInNotices(dueAtMs, nowMs));
  const firsts = notices.filter(({ id }, at) => id !== notices[at - 1]?.id);
  t.strictSame(
    firsts.map(({ text }) => / in (.*),/.exec(text)?.[1]),
    ['5 days', '4 days', '3 days', '2 days', '24 hours', '4 hours'],
  );
  t.strictSame(signInNotices(null, 0), []);
});
