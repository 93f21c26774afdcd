/** Model patterns, catalog prices, and the reloading of their files. */
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { readGatewayConfig } from '#apps/gateway/config/config.js';
import { type ConfigUser, watchConfig } from '#apps/gateway/config/config-watch.js';
import { GatewayMetrics } from '#apps/gateway/metrics.js';
import { NO_CHARGE } from '#apps/gateway/models/cost/charge.js';
import { silentLog } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';

const FALLBACK = 'fallback: {input: 15, output: 75}';
const PATTERNS = '[{name: claude-*, provider: a}, {name: gpt-*, provider: o}]';

function configText(models: string): string {
  return `providers:
  - {name: a, dialect: anthropic, url: "http://127.0.0.1:1"}
  - {name: o, dialect: openai, url: "http://127.0.0.1:1/v1"}
pricesFile: prices.yaml
models: ${models}
`;
}

async function open(t: Test, models = PATTERNS, prices = FALLBACK) {
  const directory = t.testdir({ 'gateway.yaml': configText(models), 'prices.yaml': prices });
  return readGatewayConfig(join(directory, 'gateway.yaml'));
}

t.test('a price comes from the file, then the catalog, then the fallback', async (t) => {
  const prices = `${FALLBACK}\nprices: {claude-opus-4-1: {input: 7, output: 8}}`;
  const { models, warnings } = await open(t, PATTERNS, prices);
  const priced = (name: string) => {
    const { priceSource, rates, maxInputTokens, fallback } = models.get(name)!;
    return [priceSource, rates?.input, maxInputTokens, fallback];
  };
  t.strictSame(priced('claude-opus-4-1-20250805'), ['file', 7, 200_000, false]);
  t.strictSame(priced('claude-haiku-4-5'), ['catalog', 1, 200_000, false]);
  t.strictSame(
    priced('gpt-4o-2024-05-13'),
    ['catalog', 5, 128_000, false],
    'a snapshot’s own price',
  );
  t.strictSame(priced('claude-next-9'), ['fallback', 15, 1_000_000, true]);
  t.equal(models.get('claude-next-9')?.maxOutputTokens, 128_000);
  t.ok(
    models.has('claude-haiku-4-5') && !models.has('claude-next-9'),
    'only known ones are listed',
  );
  t.strictSame(warnings, []);
});

t.test('without a fallback, an unknown model has no price', async (t) => {
  const { models, warnings } = await open(t, PATTERNS, 'prices: {}');
  matches(t, models.get('claude-next-9'), { name: 'claude-next-9', price: undefined });
  matches(t, warnings, [
    /no fallback, so new models of claude-\* are rejected/,
    /new models of gpt-\* are rejected/,
  ]);
});

t.test('a model that will always cost the fallback gets a warning', async (t) => {
  const models = '[{name: "local/Qwen3:8b", provider: o}, {name: local/*, provider: o}]';
  matches(t, (await open(t, models)).warnings, [
    /no price for local\/Qwen3:8b, so it costs the fallback, \$15 and \$75 per million/,
    /no price for local\/\*/,
  ]);
});

t.test('a vendor’s model has its price through the other vendor’s API', async (t) => {
  const swapped = '[{name: claude-*, provider: o}, {name: gpt-*, provider: a}]';
  const { models, warnings } = await open(t, swapped, `${FALLBACK}\nestimates: true`);
  matches(t, models.get('claude-haiku-4-5'), { priceSource: 'catalog', rates: { input: 1 } });
  matches(t, models.get('gpt-4o'), { priceSource: 'catalog', rates: { input: 2.5 } });
  matches(t, models.get('claude-haiku-99'), { estimatedFrom: 'claude-haiku-5-5' });
  matches(t, models.get('claude-sonnet-4-20250514'), { priceSource: 'catalog' });
  t.strictSame([models.has('claude-haiku-4-5'), warnings], [true, []]);
});

t.test('an entry with its own limits and no pattern uses only the price file', async (t) => {
  const own = '{name: gpt-4o, provider: o, maxInputTokens: 9, maxOutputTokens: 9}';
  const { models } = await open(t, `[${own}, {name: gpt-4o-mini, provider: o}]`);
  t.equal(models.get('gpt-4o')?.price, undefined);
  t.equal(models.get('gpt-4o-mini')?.priceSource, 'catalog');
  t.equal(models.get('gpt-4o-2024-08-06'), undefined);
});

t.test('a dated alias has the name of its model, and reaches the provider as it is', async (t) => {
  const { models } = await open(t);
  for (const [providerModel, name] of [
    ['claude-opus-4-1-20250805', 'claude-opus-4-1'],
    ['claude-opus-4-1@20250805', 'claude-opus-4-1'],
    ['claude-sonnet-4-20250514', 'claude-sonnet-4-0'],
    ['claude-3-5-haiku-latest', 'claude-3-5-haiku'],
    ['claude-next-9-20301231', 'claude-next-9'],
    ['gpt-4o-2024-08-06', 'gpt-4o'],
    ['gpt-4-0613', 'gpt-4'],
  ]) {
    matches(t, models.get(providerModel!), { name, providerModel });
  }
  matches(t, models.get('gpt-5-codex'), { name: 'gpt-5-codex', providerModel: undefined });
});

t.test('a named entry covers its aliases, and the longest pattern wins', async (t) => {
  const { models } = await open(
    t,
    `[{name: "*", provider: o}, {name: claude-*, provider: a},
      {name: claude-opus-4-1, provider: a, outputCap: 5}]`,
  );
  matches(t, models.get('claude-opus-4-1-20250805'), { outputCap: 5, priceSource: 'catalog' });
  t.equal(models.get('claude-x')?.provider.name, 'a');
  t.equal(models.get('other')?.provider.name, 'o');
});

t.test('an entry’s output cap covers the other names that a pattern serves', async (t) => {
  const { models } = await open(
    t,
    `[{name: claude-*, provider: a, outputCap: 50},
      {name: claude-opus-4, provider: a, outputCap: 5},
      {name: claude-b-20300101, provider: a, outputCap: 7}]`,
  );
  const names = ['opus-4-20250514', 'opus-4-0', 'opus-4-1', 'b', 'b-20310101'];
  t.strictSame(
    names.map((name) => models.get(`claude-${name}`)?.outputCap),
    [5, 5, 50, 7, 50],
  );
});

t.test('entries that send the same model to one provider are aliases', async (t) => {
  const { models } = await open(
    t,
    `[{name: claude-*, provider: a}, {name: b, provider: a, providerModel: claude-b},
      {name: elsewhere, provider: o, providerModel: claude-b}]`,
  );
  const aliasesOf = (name: string) => models.aliases.of(models.get(name)!);
  t.strictSame(aliasesOf('b'), ['claude-b']);
  t.strictSame(aliasesOf('claude-b-20300101'), ['claude-b-20300101', 'b']);
  t.strictSame(aliasesOf('elsewhere'), ['claude-b']);
  t.strictSame(aliasesOf('claude-b-1'), []);
});

t.test('a pattern matches no other spelling of a name', async (t) => {
  const { models } = await open(t);
  const tails = ['Opus-4-1', 'opus-4-1 ', 'opus-4-1\n', 'opus-4-1.', 'opus-4-1:x', 'opus%2D4-1'];
  for (const tail of [...tails, '../x', 'opus-４', '*', 'x'.repeat(101)]) {
    t.equal(models.get(`claude-${tail}`), undefined, JSON.stringify(tail));
  }
});

t.test('a pattern with an inner * or a providerModel is rejected', async (t) => {
  await t.rejects(open(t, '[{name: a*b, provider: a}]'), /line 5: a pattern has one \*/);
  await t.rejects(open(t, '[{name: a*, provider: a, providerModel: b}]'), /cannot have/);
});

t.test('callers cannot create metric series without bound', async (t) => {
  const { models } = await open(t);
  const metrics = new GatewayMetrics();
  metrics.declare(models.declared, []);
  metrics.called(models.get('claude-typo')!, 'provider_error', NO_CHARGE, 1);
  t.equal(metrics.served.size, 0);
  for (let at = 0; at < 300; at += 1) metrics.called(models.get(`gpt-x${at}`)!, 'ok', NO_CHARGE, 1);
  t.equal(metrics.served.size, 200);
});

t.test('only a valid version that two polls have read is loaded', async (t) => {
  const user: ConfigUser & { config: ConfigUser['config'] } = {
    config: await open(t),
    problem: undefined,
    reload: (config) => {
      user.config = config;
    },
  };
  const [path = '', prices = ''] = user.config.sources.keys();
  let due = (): void => undefined;
  let onIdle = (): void => undefined;
  const schedule = (run: () => void) => {
    due = run;
    onIdle();
    return { cancel: () => undefined };
  };
  const errors: unknown[] = [];
  const log = { ...silentLog, error: (fields: object) => void errors.push(fields) };
  watchConfig(path, user, { ...systemClock, schedule }, log);
  const poll = async (times: number): Promise<void> => {
    for (let at = 0; at < times; at += 1) {
      await new Promise<void>((resolve) => {
        onIdle = resolve;
        due();
      });
    }
  };
  const first = user.config;
  writeFileSync(path, configText('[{name: half-written, provider: a}]'));
  await poll(1);
  writeFileSync(path, `${configText(PATTERNS)}requireAgent: true`);
  await poll(1);
  t.equal(user.config, first);
  await poll(1);
  t.equal(user.config.requireAgent, true);

  const second = user.config;
  rmSync(prices);
  await poll(3);
  t.equal(user.config, second);
  matches(t, errors, { length: 1, 0: { reason: /prices.yaml cannot be read/ } });
  writeFileSync(prices, 'fallback: {input: 1, output: 2}');
  await poll(2);
  t.strictSame([user.config.models.get('gpt-next')?.rates?.input, user.problem], [1, undefined]);
});
