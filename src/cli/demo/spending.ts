/** Sample budgets: a week of spend, in which one agent overspends, and users' live model calls. */
import { systemRandom, uuidV7 } from '../../runtime/random.js';
import { systemClock } from '../../runtime/time/clock.js';
import type { Demo, DemoGateway, Sample } from './demo.js';
import { callModel } from './demo-gateway.js';
import { USERS } from './people.js';

export const RUNAWAY_AGENT = 'runaway-refactor';
/** Agents with normal spending. */
export const AGENTS = [
  'support-triage',
  'code-review',
  'invoice-matcher',
  'docs-writer',
  'release-notes',
];

export const USER_BUDGET = 'llm-spend';
export const AGENT_BUDGET = 'agent-spend';
const USD = 1_000_000;
const DAY_MS = 86_400_000;
/** Relative spend per day, today first. */
const WEEK = [0.6, 1.1, 1.25, 0.9, 1, 0.45, 0.35];
const ACTIVE_USERS = USERS.slice(0, -1);

function record(budget: string, subject: string, usd: number, daysAgo = 0): object {
  const at = new Date(systemClock.wallMs() - daysAgo * DAY_MS).toISOString();
  return { budget, subject, amount: Math.round(usd * USD), at };
}

function report(demo: Demo, token: string, records: readonly object[]): Promise<unknown> {
  return demo.call(
    'POST',
    '/api/v1/usage',
    { batchId: uuidV7(systemRandom, systemClock.wallMs()), records },
    token,
  );
}

function pastWeek(demo: Demo): object[] {
  const habits = ACTIVE_USERS.map(() => 2 + 16 * demo.random() ** 2);
  return WEEK.flatMap((share, daysAgo) => {
    const vary = (usd: number): number => usd * share * (0.7 + 0.6 * demo.random());
    return [
      ...ACTIVE_USERS.map((user, index) =>
        record(USER_BUDGET, user, vary(habits[index] ?? 0), daysAgo),
      ),
      ...AGENTS.map((agent, index) => record(AGENT_BUDGET, agent, vary(45 - 8 * index), daysAgo)),
      record(AGENT_BUDGET, RUNAWAY_AGENT, daysAgo === 0 ? 365 : 8, daysAgo),
    ];
  });
}

async function callAsUser(demo: Demo): Promise<void> {
  const fields = { max_tokens: Math.ceil(250 * demo.random()) };
  const credential = demo.pick(demo.deviceCredentials);
  await (await callModel(demo.gateways[0] as DemoGateway, credential, fields)).text();
}

/** The agents' period is rolling, so the runaway agent is near its limit on any day. */
export const spendingSample: Sample = {
  policy: {
    'budgets.yaml': `budgets:
  - { name: ${USER_BUDGET}, unit: microusd, period: month, limit: ${250 * USD}, subjects: user }
  - { name: ${AGENT_BUDGET}, unit: microusd, period: 7d, limit: ${500 * USD} }
`,
  },
  async seed(demo) {
    const { token } = demo.pick(demo.gateways);
    await report(demo, token, pastWeek(demo));
    const items = [{ budget: AGENT_BUDGET, subject: 'code-review', amount: 25 * USD }];
    await demo.call(
      'POST',
      '/api/v1/holds',
      { id: 'nightly-review', items, ttlSeconds: 86_400 },
      token,
    );
    await demo.call('PUT', `/api/v1/budgets/${USER_BUDGET}/limits/${USERS[5]}`, {
      limit: 600 * USD,
      reason: 'Runs the model evaluation.',
    });
    demo.every(1_000, () => callAsUser(demo));
  },
};
