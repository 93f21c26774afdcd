/** When `halo`, `halod` and the console repeat a request, on a simulated clock. */
import t from 'tap';
import { AttemptBudget, REQUESTS_PER_EXTRA_ATTEMPT } from '#client/repeats/attempt-budget.js';
import type { Outage } from '#client/repeats/outage.js';
import {
  ATTEMPTS_BURST,
  type RepeatedRequest,
  type RepeatOutcome,
  repeatRequest,
} from '#client/repeats/repeat-request.js';
import { seededRandom } from '#runtime/random.js';
import { matches } from '../fixtures/match.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

const WITHIN_MS = 30_000;
const ROUTES = {
  safe: { method: 'PUT', url: '/api/v1/kill-list/user/bob?shorten=false' },
  slow: { method: 'GET', url: '/api/v1/audit/export' },
  numbered: { method: 'POST', url: '/api/v1/api-keys' },
  never: { method: 'POST', url: '/api/v1/audit/checkpoint' },
};

/** After this long, an attempt succeeds, or fails with the outage. */
type Reply = readonly [afterMs: number, outage?: Outage];
const HUNG: Reply = [15_000, 'in doubt'];
const PROMPT: Reply = [10];

/** Sends one request. The value of a success is its attempt's number. */
async function send(
  kind: keyof typeof ROUTES,
  replyTo: (count: number) => Reply,
  more: Partial<RepeatedRequest<number>> = {},
) {
  const clock = new SimulatedClock();
  const startMs = clock.monotonicMs();
  const attempts: { atMs: number; url: string; signal: AbortSignal }[] = [];
  let outcome: RepeatOutcome<number> | undefined;
  void repeatRequest<number>({
    ...ROUTES[kind],
    withinMs: WITHIN_MS,
    timers: clock,
    send: ({ url, leftMs, signal }) => {
      const count = attempts.push({ atMs: clock.monotonicMs() - startMs, url, signal });
      const [afterMs, outage] = replyTo(count);
      return new Promise((resolve, reject) => {
        if (afterMs > leftMs) clock.schedule(() => reject('in doubt'), leftMs);
        else clock.schedule(() => (outage ? reject(outage) : resolve(count)), afterMs);
      });
    },
    outageOf: (error) => error as Outage,
    ...more,
  }).then((ended) => {
    outcome = ended;
  });
  await clock.runUntil(() => outcome !== undefined, 2 * WITHIN_MS);
  return { ...outcome!, attempts, startsMs: attempts.map(({ atMs }) => atMs) };
}

t.test('a healthy request is sent once', async (t) => {
  for (const kind of Object.keys(ROUTES) as (keyof typeof ROUTES)[]) {
    matches(t, await send(kind, () => [1_900]), { repeat: kind, value: 1, startsMs: [0] });
  }
});

t.test('a silent attempt is overlapped after two seconds, and then canceled', async (t) => {
  const { attempts, ...sent } = await send('safe', (count) => (count < 3 ? HUNG : PROMPT));
  matches(t, sent, { value: 3, startsMs: [0, 2_000, 3_000] });
  t.strictSame(
    attempts.map(({ signal }) => signal.aborted),
    [true, true, false],
  );
});

t.test('a slow request is repeated only after it has failed', async (t) => {
  const sent = await send('slow', (count) => (count === 1 ? HUNG : [9_000]));
  matches(t, sent, { value: 2, startsMs: [0, 15_000] });
});

t.test('another write is repeated only while it is known not to be applied', async (t) => {
  matches(t, await send('never', () => HUNG), { isInDoubt: true, startsMs: [0] });
  const sent = await send('never', (count) => (count < 3 ? [10, 'not applied'] : PROMPT));
  matches(t, sent, { value: 3, isInDoubt: false });
});

t.test('failures end a request after 12 attempts, or 3 refused connections', async (t) => {
  t.equal((await send('safe', () => [1, 'not applied'])).attempts.length, 12);
  t.equal((await send('safe', () => [1, 'refused'])).attempts.length, 3);
});

t.test('a request succeeds although each pause makes it the bad replica’s turn', async (t) => {
  let previousLeftMs = Number.POSITIVE_INFINITY;
  let count = 0;
  // Another client takes the ready replica's turn at the first retry, and during every pause.
  const balance = async ({ leftMs }: { leftMs: number }): Promise<number> => {
    count += 1;
    const hasPaused = previousLeftMs - leftMs > 10;
    previousLeftMs = leftMs;
    if (count === 2 || hasPaused) return Promise.reject('not applied');
    return count;
  };
  matches(t, await send('safe', () => PROMPT, { send: balance }), { value: 5 });
});

t.test('only the newest attempt’s secret is used, however the responses arrive', async (t) => {
  const slowFirst = await send('numbered', (count) => (count === 1 ? [2_100] : [500]));
  matches(t, slowFirst, { value: 2, attempts: [{ url: /\?attempt=1$/ }, { url: /\?attempt=2$/ }] });
  const seed = Number(process.env['SEED'] ?? Date.now() % 1e6);
  t.comment(`SEED=${seed}`);
  const random = seededRandom(seed);
  const outdated = [];
  for (let round = 0; round < 200; round += 1) {
    const sent = await send('numbered', () =>
      random.fraction() < 0.3 ? HUNG : [5_000 * random.fraction()],
    );
    if ('value' in sent && sent.value !== sent.attempts.length) outdated.push(sent);
  }
  t.strictSame(outdated, []);
});

t.test('a service that is always slow still issues a secret', async (t) => {
  for (const afterMs of [2_500, 4_000, 6_000]) {
    const sent = await send('numbered', () => [afterMs]);
    t.ok('value' in sent && sent.attempts.length <= 4, `${afterMs} ms`);
  }
});

t.test('a slow service that rejects a request for a secret gets only a few attempts', async (t) => {
  for (const afterMs of [2_500, 4_000, 6_000]) {
    const sent = await send('numbered', () => [afterMs, 'refused'], { outageOf: () => undefined });
    matches(t, sent, { error: 'refused', isInDoubt: false });
    t.ok(sent.attempts.length <= 4, `${sent.attempts.length} attempts of ${afterMs} ms`);
  }
});

t.test('a write that its caller sends again continues the numbers', async (t) => {
  const identity = { key: 'k', attempts: 4 };
  matches(t, await send('numbered', () => PROMPT, { identity }), { attempts: [{ url: /=5$/ }] });
});

async function sendMany(count: number, replyTo: () => Reply) {
  const budget = new AttemptBudget(ATTEMPTS_BURST);
  const all = [];
  for (let at = 0; at < count; at += 1) all.push(await send('safe', replyTo, { budget }));
  const extra = all.reduce((sum, { attempts }) => sum + attempts.length - 1, 0);
  return { extra, failed: all.filter((one) => 'error' in one).length };
}

t.test('a service that is merely slow gets a bounded share of extra attempts', async (t) => {
  const { extra, failed } = await sendMany(200, () => [4_500]);
  t.equal(failed, 0);
  t.ok(extra <= ATTEMPTS_BURST + 200 / REQUESTS_PER_EXTRA_ATTEMPT, `${extra} extra attempts`);
});

t.test('one bad replica of two does not use up that share', async (t) => {
  for (const bad of [HUNG, [10, 'not applied']] as const) {
    const random = seededRandom(1);
    const { extra, failed } = await sendMany(200, () => (random.fraction() < 0.5 ? bad : PROMPT));
    t.equal(failed, 0);
    t.ok(extra > 150);
  }
});

t.test(
  'with mustTryAgain, a silent request gets a second attempt despite the budget',
  async (t) => {
    const more = { budget: new AttemptBudget(0), withinMs: 5_000 };
    matches(t, await send('safe', () => HUNG, more), { startsMs: [0] });
    const sent = await send('safe', () => HUNG, { ...more, mustTryAgain: true });
    matches(t, sent, { startsMs: [0, 4_000] });
  },
);
