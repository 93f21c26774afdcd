/** A tier's name identifies the prices of a call, so that a report's cost can be recomputed. */
import t from 'tap';
import { Price } from '#pricing/price.js';
import type { Usage } from '#pricing/usage.js';

const long = { above: 100, input: 4, output: 20 };
const entry = { input: 2, output: 10, longContext: long, tools: { web_search: 10 } };
const price = new Price({ ...entry, tiers: { fast: { input: 6, output: 30 } } }, 'anthropic');
const SHORT: Usage = { input: 10, cacheRead: 0, cacheWrite: 0, cacheWrite1h: 0, output: 1 };
const LONG: Usage = { ...SHORT, cacheRead: 91 };

t.test('each set of prices has its own name', async (t) => {
  const advisor = new Price({ input: 9, output: 9 }, 'anthropic');
  const priceOf = (model: string) => ({ advisor, own: price })[model];
  const cases: [Usage, string][] = [
    [SHORT, 'standard'],
    [{ ...SHORT, tier: 'default', region: 'global' }, 'standard'],
    [LONG, 'standard+long-context'],
    [{ ...LONG, region: 'us' }, 'standard+long-context+us'],
    [{ ...LONG, tier: 'fast' }, 'fast'],
    [{ ...SHORT, tier: 'made up', region: 'made up' }, 'other+other'],
    [{ ...LONG, steps: [SHORT, { ...SHORT, model: 'own' }] }, 'standard'],
    [{ ...LONG, steps: [SHORT, LONG] }, 'mixed'],
    [{ ...SHORT, steps: [SHORT, { ...SHORT, model: 'advisor' }] }, 'mixed'],
  ];
  for (const [usage, name] of cases) t.equal(price.tierName(usage, priceOf), name);
});

t.test('the fees for tools are the rest of the cost', async (t) => {
  const usage = { ...SHORT, tools: { web_search: 3 } };
  t.equal(price.toolCost(usage), 30_000);
  t.equal(price.cost(usage), price.cost(SHORT) + 30_000);
});
