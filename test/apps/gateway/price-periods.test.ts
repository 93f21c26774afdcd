/** Catalog prices by date and hour, and the models that are offered, without a server. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { readGatewayConfig } from '#apps/gateway/config/config.js';
import { contextWindowOf, currentModels } from '#apps/gateway/models/current-models.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';

const USAGE = { input: 1, cacheRead: 0, cacheWrite: 0, cacheWrite1h: 0, output: 0 };
const providers = ['openai', 'anthropic'].map((dialect) => ({
  name: dialect,
  dialect,
  url: 'http://127.0.0.1:1',
}));

async function open(t: Test, models: object[], estimates = true) {
  const directory = t.testdir({
    'gateway.yaml': JSON.stringify({ providers, models, pricesFile: 'prices.yaml' }),
    'prices.yaml': JSON.stringify({ prices: { own: { input: 1, output: 1 } }, estimates }),
  });
  return (await readGatewayConfig(join(directory, 'gateway.yaml'))).models;
}

t.test('a price follows dated changes and peak hours, to the millisecond', async (t) => {
  for (const name of ['deepseek-v4-pro', 'deepseek-*']) {
    const table = await open(t, [{ name, provider: 'openai' }]);
    for (const [time, input] of [
      ['2026-08-16T23:59:59.999Z', 0.435],
      ['2026-08-17T00:00:00.000Z', 0.66],
      ['2026-08-17T00:59:59.999Z', 0.66],
      ['2026-08-17T01:00:00.000Z', 1.32],
      ['2026-08-17T04:00:00.000Z', 0.66],
      ['2026-08-17T03:59:59.999Z', 1.32],
    ] as const) {
      t.equal(table.at(Date.parse(time)).get('deepseek-v4-pro')!.rates?.input, input, time);
    }
    const atMs = Date.parse('2026-08-18T02:00:00Z');
    t.equal(table.at(atMs), table.at(atMs + 60_000), 'a period has one table');
  }
});

t.test('a catalog rule for another version gives an estimate', async (t) => {
  const table = await open(t, [{ name: 'claude-*', provider: 'anthropic' }], false);
  const { price } = table.get('claude-opus-4-8-1')!;
  t.equal(price?.isEstimate(USAGE), true);
  t.equal(price?.hasTier('fast'), table.get('claude-opus-4-8')!.price!.hasTier('fast'));
  t.equal(table.get('claude-opus-4-8')!.price!.isEstimate(USAGE), false);
});

t.test('the list has named and default models first, and no retired ones', async (t) => {
  const table = await open(t, [
    { name: 'own', provider: 'openai' },
    { name: 'gpt-4o', provider: 'openai' },
    { name: 'claude-*', provider: 'anthropic' },
    { name: 'gpt-*', provider: 'openai' },
  ]);
  const listed = currentModels(table);
  const names = listed.map(({ name }) => name);
  const defaults = [PRODUCTS['claude-code'].defaultModel, PRODUCTS.codex.defaultModel];
  t.strictSame(names.slice(0, 4), ['own', 'gpt-4o', ...defaults]);
  t.ok(names.indexOf('claude-opus-5') < names.indexOf('claude-haiku-4-5'));
  for (const name of ['claude-2', 'claude-v1', 'claude-3-haiku', 'gpt-4o-mini', 'gpt-image-1']) {
    t.notOk(names.includes(name), name);
    t.ok(table.get(name), 'it can still be called');
  }
  const unsized = listed.filter((model) => contextWindowOf(model, table) === undefined);
  t.strictSame(
    unsized.map(({ name }) => name),
    ['own'],
  );
});
