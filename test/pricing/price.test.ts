/** Costs are exact, a hold covers every call within its bounds, and price files are validated. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { calcPrice } from '@pydantic/genai-prices';
import * as fc from 'fast-check';
import t from 'tap';
import { Price } from '#pricing/price.js';
import { readPriceFile } from '#pricing/price-file.js';
import { bundledSource, PriceCatalog } from '#pricing/published-prices.js';
import { inputTokens } from '#pricing/usage.js';

const none = { input: 0, cacheRead: 0, cacheWrite: 0, cacheWrite1h: 0, output: 0 };
const price = new Price(
  {
    input: 3,
    output: 15,
    cacheRead: 0.3,
    longContext: { above: 200_000, input: 6, output: 22.5 },
    tiers: { flex: { input: 1, output: 5 }, priority: { input: 5, output: 30 } },
    tools: { web_search: 10 },
  },
  'anthropic',
);

t.test('each kind of token has its own price', async (t) => {
  const usage = {
    input: 1000,
    cacheRead: 1000,
    cacheWrite: 1000,
    cacheWrite1h: 1000,
    output: 1000,
  };
  t.equal(price.cost(usage), 3000 + 300 + 3750 + 6000 + 15_000);
  t.equal(new Price({ input: 3, output: 15 }, 'openai').cost(usage), 4 * 3000 + 15_000);
  t.equal(price.cost({ ...none, cacheRead: 1 }), 1, 'rounded up');
  t.equal(
    new Price({ input: 0.07, output: 0 }, 'openai').cost({ ...none, input: 100 }),
    7,
    'without floating-point error',
  );
});

t.test('long contexts, tiers and tools change the cost', async (t) => {
  t.equal(price.cost({ ...none, input: 200_000 }), 600_000);
  t.equal(price.cost({ ...none, input: 200_000, cacheRead: 1, output: 2 }), 1_200_051);
  const byTier = ['default', 'flex', 'priority', 'unlisted'].map((tier) =>
    price.cost({ ...none, output: 1, tier }),
  );
  t.strictSame(byTier, [15, 5, 30, 30]);
  t.strictSame(
    [undefined, 'auto', 'flex', 'scale', 'constructor'].map((tier) => price.hasTier(tier)),
    [true, true, true, false, false],
  );
  t.equal(price.cost({ ...none, tools: { web_search: 3, constructor: 1 } }), 30_000);
  t.strictSame([price.isFree, new Price({ input: 0, output: 0 }, 'openai').isFree], [false, true]);
});

t.test('no call within the bounds costs more than the maximum', async (t) => {
  const tokens = fc.nat(120_000);
  const usages = fc.record({
    input: tokens,
    cacheRead: tokens,
    cacheWrite: tokens,
    cacheWrite1h: tokens,
    output: tokens,
  });
  await fc.assert(
    fc.property(
      usages,
      tokens,
      fc.constantFrom('auto', 'flex', 'priority'),
      (usage, spare, tier) => {
        const most = price.maxCost({
          inputTokens: inputTokens(usage) + spare,
          outputTokens: usage.output,
          tier,
        });
        return price.cost({ ...usage, tier }) <= most && price.cost(usage) <= most;
      },
    ),
  );
  t.equal(price.maxCost({ inputTokens: 10, outputTokens: 1 }), 75);
});

t.test('published prices give the same cost as the package that lists them', async (t) => {
  const catalog = new PriceCatalog();
  t.match(bundledSource(), /^@pydantic\/genai-prices \d/);
  for (const [provider, model] of [
    ['openai', 'gpt-4o-mini'],
    ['openai', 'gpt-5.4'],
    ['anthropic', 'claude-sonnet-4-5'],
  ] as const) {
    const published = catalog.price(provider, model);
    const ours = new Price(published?.entry ?? { input: 0, output: 0 }, provider);
    for (const input of [1000, 300_000]) {
      const usage = { input_tokens: input + 2000, cache_read_tokens: 2000, output_tokens: 500 };
      const dollars = calcPrice(usage, model, { providerId: provider })?.total_price ?? 0;
      t.equal(
        ours.cost({ ...none, input, cacheRead: 2000, output: 500 }),
        Math.round(dollars * 1e6),
      );
    }
  }
  t.equal(catalog.price('openai', 'no-such-model'), undefined);
  t.equal(catalog.price('openai', 'whisper-1'), undefined, 'priced per minute, so not free');
});

t.test('a price file is read as editors save it, and errors name the line', async (t) => {
  const path = join(t.testdir(), 'prices.yaml');
  const read = (entry: string) => {
    writeFileSync(path, `\ufeffprices:\r\n\r\n  mini: {${entry}}\r\n`, 'utf16le');
    return readPriceFile(path);
  };
  t.strictSame(
    [...(await read('input: 0.15, output: 0.6'))],
    [['mini', { input: 0.15, output: 0.6 }]],
  );
  for (const wrong of ['150000', '0.00000015', '-1', '$0.15']) {
    await t.rejects(
      read(`input: ${wrong}, output: 0.6`),
      /line 3: .*US dollars per million tokens/,
    );
  }
  await t.rejects(read('input: 1, output: 1, cached: 1'), /line 3: .*cached: unknown key/);
  await t.rejects(readPriceFile(`${path}.missing`), /cannot be read/);
});
