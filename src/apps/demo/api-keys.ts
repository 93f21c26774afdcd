/** Two applications that call a model with API keys, each with a limit of its own. */
import type { Sample } from './demo.js';
import { completeCall } from './demo-gateway.js';
import { EMPLOYEE, USERS } from './people.js';
import { USD } from './spending.js';

const KEYS = [
  { user: USERS[EMPLOYEE], name: 'nightly-report', limit: 50 * USD },
  { user: USERS[6], name: 'ticket-summaries', limit: 20 * USD },
];

/** Must follow `spendingSample`, because it appends to that sample's budgets. */
export const apiKeySample: Sample = {
  policy: {
    'budgets.yaml':
      '  - { name: key-spend, per: key, unit: microusd, period: month, limit: $100 }\n',
  },
  async seed(demo) {
    for (const body of KEYS) {
      const { key } = await demo.call<{ key: string }>('POST', '/api/v1/api-keys', body);
      await completeCall(demo, key, { max_tokens: Math.round(2_000 + 2_000 * demo.random()) });
    }
  },
};
