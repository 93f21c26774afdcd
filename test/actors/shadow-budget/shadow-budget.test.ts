/** The shadow workers' spending limit, on both backends with an adjustable storage clock. */
import { budgets } from '#actors/budgets/contract.js';
import { shadowBudgetActor } from '#actors/shadow-budget/actor.js';
import { type JobPair, shadowBudget } from '#actors/shadow-budget/contract.js';
import { pairsOf } from '#actors/shadow-budget/state.js';
import { type Random, seededRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { matches } from '../../fixtures/match.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

const limitedTo = (limit: number, scope = 'test') => ({
  actors: [
    (environment: StorageEnvironment) =>
      shadowBudgetActor({ ...environment, scope, limit, retentionMs: HOUR_MS }),
  ],
});

function reserve(
  { ask }: BackendReplica,
  job: string,
  amount: number,
  pair = `pair-${job}`,
): Promise<readonly JobPair[]> {
  const calls = [{ candidate: 'small', pair, amount }];
  return ask(shadowBudget).reserve({ job, calls });
}

async function budgetState({ ask }: BackendReplica): Promise<readonly [number, number]> {
  const { used, held } = await ask(shadowBudget).standing(undefined);
  return [used, held];
}

const isReserved = ([first]: readonly JobPair[]): boolean => first?.pair !== undefined;

onEachBackend(
  'three workers reserve exactly as many concurrent jobs as the limit allows',
  limitedTo(10),
  async (one, two, t) => {
    const workers = [one, two, await one.another()];
    const made = await Promise.all(
      Array.from({ length: 120 }, (_, index) => reserve(workers[index % 3]!, `job-${index}`, 1)),
    );
    t.equal(made.filter(isReserved).length, 10);
    t.strictSame(
      made.find((one) => !isReserved(one)),
      [{ candidate: 'small', reason: 'budget' }],
    );
    t.strictSame(await budgetState(two), [10, 10]);
  },
);

onEachBackend(
  'all workers get the same result for a job, and one makes its calls',
  limitedTo(100),
  async (one, two, t) => {
    const both = await Promise.all([
      reserve(one, 'job', 5, 'pair-a'),
      reserve(two, 'job', 5, 'pair-b'),
    ]);
    // The worker whose pair ID is returned makes the call.
    t.strictSame(both[0], both[1]);
    const killed = { candidate: 'small', reason: 'killed' } as const;
    const later = await one.ask(shadowBudget).reserve({ job: 'job', calls: [killed] });
    t.strictSame(later, both[0]);
    t.strictSame(await budgetState(one), [5, 5]);
  },
);

onEachBackend(
  'a call is charged once if settled repeatedly, and in full if never settled',
  limitedTo(100),
  async (one, two, t) => {
    await reserve(one, 'answered', 20);
    await reserve(one, 'lost', 30);
    const kept = { summary: '1', text: '2' };
    const settled = { pair: 'pair-answered', charged: 7, kept };
    const again = await Promise.all(
      [one, two, one].map(({ ask }) => ask(shadowBudget).settle(settled)),
    );
    t.strictSame(again.sort(), [false, false, true]);
    t.strictSame(await budgetState(two), [37, 30]);
    await one.pass(30 * MINUTE_MS);
    t.strictSame(await budgetState(two), [37, 30], 'also after the reservation has expired');
    const pairs = await two.ask(shadowBudget).pairs({ after: '', limit: 10 });
    matches(t, pairs, [{ id: 'pair-answered', summary: '1' }]);
    t.equal((await pairsOf(two.store, ['pair-answered'])).get('pair-answered')?.text, '2');
    await one.pass(HOUR_MS);
    t.strictSame(
      await two.ask(shadowBudget).pairs({ after: '', limit: 10 }),
      [],
      'kept for an hour',
    );
  },
);

onEachBackend(
  'paging after a pair misses none that was reserved earlier',
  limitedTo(100),
  async (one, two, t) => {
    for (const job of ['a', 'b', 'c']) await reserve(one, job, 1);
    const settle = (replica: BackendReplica, job: string): Promise<boolean> =>
      replica
        .ask(shadowBudget)
        .settle({ pair: `pair-${job}`, charged: 1, kept: { summary: job, text: '' } });
    await settle(one, 'c');
    const [first] = await two.ask(shadowBudget).pairs({ after: '', limit: 10 });
    await settle(two, 'a');
    await settle(one, 'b');
    const rest = await two.ask(shadowBudget).pairs({ after: first?.place ?? '', limit: 10 });
    t.strictSame(
      rest.map(({ summary }) => summary),
      ['a', 'b'],
    );
  },
);

const VISIBLE_BUDGET = 'budgets: [{name: test, unit: microusd, period: total, limit: 9}]\n';

onEachBackend(
  'a server on the same storage sees the spend as a budget, and can correct it',
  {
    actors: ['budgets', ...limitedTo(100).actors],
    policy: { 'budgets.yaml': VISIBLE_BUDGET },
  },
  async (one, two, t) => {
    await reserve(one, 'lost', 30);
    const spend = { budget: 'test', subject: 'halo-shadow' };
    matches(t, await two.ask(budgets).explain(spend), { used: 30, held: 30 });
    await two
      .ask(budgets)
      .adjust({ ...spend, amount: -30, reason: 'never called', by: { type: 'admin', id: 'root' } });
    t.strictSame(await budgetState(one), [0, 0]);
  },
);

const ROUNDS = 6;
const JOBS = 40;
const LIMIT = 1_500;
const seed = Number(process.env['HALO_SEED'] ?? systemClock.wallMs() % 1_000_000);

/** One round in which workers reserve and settle, and one of them stops midway. */
async function runRound(
  [one, two]: readonly [BackendReplica, BackendReplica],
  random: Random,
  round: number,
): Promise<{ readonly job: string; readonly amount: number; readonly charged?: number }[]> {
  const dying = await one.another();
  const workers = [one, two, dying];
  const gone = Promise.resolve().then(async () => {
    for (let turns = Math.floor(random.fraction() * 30); turns > 0; turns -= 1) {
      await new Promise((resolve) => setImmediate(resolve));
    }
    await dying.host.close();
  });
  const jobs = Array.from({ length: JOBS }, (_, index) => {
    const amount = 1 + Math.floor(random.fraction() * 30);
    return {
      job: `${round}-${index}`,
      amount,
      charged: Math.floor(random.fraction() * (amount + 1)),
      worker: workers[Math.floor(random.fraction() * workers.length)]!,
      isLost: random.fraction() < 0.2,
    };
  });
  const played = jobs.map(async ({ job, amount, charged, worker, isLost }) => {
    const made = await reserve(worker, job, amount).catch(() => undefined);
    if (made === undefined || !isReserved(made) || isLost) return { job, amount };
    const settled = { pair: `pair-${job}`, charged };
    // The stopped worker may have committed. Settling is idempotent, so retry on another.
    const settle = ({ ask }: BackendReplica): Promise<boolean> => ask(shadowBudget).settle(settled);
    await settle(worker).catch(() => settle(one));
    return { job, amount, charged };
  });
  const results = await Promise.all(played);
  await gone;
  return results;
}

onEachBackend(
  `grants stay within the limit and all settle or expire (seed ${seed})`,
  limitedTo(LIMIT),
  async (one, two, t) => {
    const random = seededRandom(seed);
    let settled = 0;
    let expired = 0;
    for (let round = 0; round < ROUNDS; round += 1) {
      for (const { job, amount, charged } of await runRound([one, two], random, round)) {
        // Repeating the job reveals an unacknowledged reservation, or is rejected if there is none.
        const killed = { candidate: 'small', reason: 'killed' } as const;
        const known = await two.ask(shadowBudget).reserve({ job, calls: [killed] });
        if (!isReserved(known)) continue;
        if (charged === undefined) expired += amount;
        else settled += charged;
      }
      await one.pass(16 * MINUTE_MS);
      const [used, held] = await budgetState(two);
      t.ok(used <= LIMIT, `${used} of ${LIMIT} in round ${round}`);
      t.strictSame([used, held], [settled + expired, expired]);
    }
    t.ok(expired > 0 && settled > 0);
  },
);
