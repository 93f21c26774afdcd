/** What a gateway takes to be left of a budget. */
import t from 'tap';
import { Balances } from '#apps/gateway/admission/balances.js';
import { systemClock } from '#runtime/time/clock.js';

const item = (amount: number, subject = 'ann') => ({ budget: 'spend', subject, amount });

function open(period = 'total', resetAt?: string) {
  const counts = { waiting: 0, counted: 0, refused: 0, lost: 0 };
  const time = { nowMs: 0 };
  const balances = new Balances({ counts }, { ...systemClock, wallMs: () => time.nowMs });
  const learn = (settled: number, sentBefore = balances.sent) => {
    const use = { budget: 'spend', period, limit: 100, settled, ...(resetAt && { resetAt }) };
    balances.learn([item(1)], [use], sentBefore);
  };
  const spend = (microusd: number) => {
    const claim = balances.claim([item(1)]);
    counts.waiting += 1;
    claim.end({ microusd, tokens: 0, requests: 1 });
    claim.end();
  };
  const deliver = () => {
    counts.counted += counts.waiting;
    counts.waiting = 0;
  };
  const left = () => {
    let amount = 0;
    while (amount < 999 && !balances.exceeded([item(amount + 1)])) amount += 1;
    return amount;
  };
  return { balances, time, learn, spend, deliver, left };
}

t.test('running calls and charges count, and an unknown balance limits nothing', async (t) => {
  const { balances, learn, spend, left } = open();
  t.equal(left(), 999);
  learn(10);
  const running = balances.claim([item(30)]);
  spend(20);
  t.equal(left(), 40);
  running.end();
  t.equal(left(), 70);
  t.equal(balances.exceeded([item(500, 'bob')]), undefined);
});

t.test('a charge counts once, whether or not the server has it yet', async (t) => {
  const { balances, learn, spend, deliver, left } = open();
  learn(0);
  spend(20);
  learn(0);
  t.equal(left(), 80, 'still in the queue');
  const sentBefore = balances.sent;
  deliver();
  learn(0, sentBefore);
  t.equal(left(), 80, 'delivered just after the admission');
  learn(20, sentBefore);
  t.equal(left(), 80, 'delivered just before it');
  learn(50);
  t.equal(left(), 50, 'another gateway spent');
  learn(5);
  t.equal(left(), 95, 'an administrator lowered the usage');
  balances.learnDenial([{ budget: 'spend', subject: 'ann', limit: 5, used: 5 }], balances.sent);
  t.equal(left(), 0, 'and then the limit');
});

t.test('a balance is renewed when its usage has expired', async (t) => {
  for (const [period, atMs] of [
    ['day', 5_000],
    ['1m', 60_000],
  ] as const) {
    const { time, learn, left } = open(period, new Date(5_000).toISOString());
    learn(100);
    time.nowMs = atMs - 1;
    t.equal(left(), 0, period);
    time.nowMs = atMs;
    t.equal(left(), 100, period);
  }
});
