/** Demo sample: 200 API keys. Two of them call a model, each with a limit of its own. */
import { operation } from '#client/api/operations.js';
import { DAY_SECONDS } from '#runtime/time/units.js';
import { inBatches, type Sample } from './demo.js';
import { completeCall } from './demo-gateway.js';
import { EMPLOYEE, userAt } from './people.js';
import { USD } from './spending.js';
import { CONTRACTORS } from './teams.js';

const KEYS = [
  { user: userAt(EMPLOYEE), name: 'nightly-report', limit: 50 * USD },
  { user: userAt(6), name: 'ticket-summaries', limit: 20 * USD },
];

const PURPOSES = ['notebook', 'evaluation-harness', 'quarterly_revenue_reconciliation_pipeline'];
const IDLE_KEYS = CONTRACTORS.slice(0, 198).map((user, at) => ({
  user,
  name: `${PURPOSES[at % PURPOSES.length]}-${at + 1}`,
  ttlSeconds: (30 + at) * DAY_SECONDS,
  ...(at % 4 === 0 && { models: ['claude-haiku*'] }),
}));

/** Must follow `spendingSample`, because it appends to that sample's budgets. */
export const apiKeySample: Sample = {
  policy: {
    'budgets.yaml':
      '  - { name: key-spend, per: key, unit: microusd, period: month, limit: $100 }\n',
  },
  async seed(demo) {
    for (const body of KEYS) {
      const { key } = await demo.call(operation('POST /api/v1/api-keys', { body }));
      await completeCall(demo, key, { max_tokens: Math.round(2_000 + 2_000 * demo.random()) });
    }
    await inBatches(IDLE_KEYS, (body) => demo.call(operation('POST /api/v1/api-keys', { body })));
  },
};
