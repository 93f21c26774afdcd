/** An admission that needs Superstruct's full validation costs 0.2 ms more. */
import t from 'tap';
import { admissionRequest } from '#apps/server/admissions/schemas.js';
import { quickCheck } from '#http/schema/quick-check.js';

const aliases = ['claude-sonnet-4-6-20260101'];
const resource = { type: 'Model', id: 'claude-sonnet-4-6', aliases };
const ADMISSION = {
  id: 'call-1',
  credential: 'eyJhbGci',
  audience: 'halo:gateway',
  clientAddress: '192.0.2.7',
  requireAgent: true,
  requirePosture: true,
  appliesModelLists: true,
  recheck: false,
  budgets: [{ name: 'spend', unit: 'microusd', per: 'user' }],
  decision: { action: 'model:call', resource, arguments: '{}' },
  hold: {
    model: resource.id,
    aliases,
    amounts: { microusd: 20_000, tokens: 4_000, requests: 1 },
    ttlSeconds: 900,
    metered: true,
    likely: { microusd: 2_000, tokens: 400, calls: 8 },
    prompt: 'prompt-1',
    withUsage: true,
  },
  list: { action: 'model:call', resources: [resource] },
  callerTokenFor: 'https://example.com/mcp',
};
const isQuick = quickCheck(admissionRequest as any);

t.test('an admission with every field takes the quick path', async (t) => {
  t.strictSame(Object.keys(ADMISSION).sort(), Object.keys(admissionRequest.schema).sort());
  t.ok(isQuick(ADMISSION));
});

t.test('the quick path passes no invalid optional list', async (t) => {
  const [budget] = ADMISSION.budgets;
  for (const budgets of [null, {}, budget, [{}], Array(33).fill(budget)]) {
    t.notOk(isQuick({ ...ADMISSION, budgets }));
  }
});
