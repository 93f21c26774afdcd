/** The prices of other vendors' models, and of fallbacks that name another model. */
import { join } from 'node:path';
import { waitForUpdate } from '@pydantic/genai-prices';
import t, { type Test } from 'tap';
import { readGatewayConfig } from '#apps/gateway/config/config.js';
import { CATALOG_PROVIDERS, VERTEX } from '#pricing/catalog-providers.js';
import { PriceCatalog } from '#pricing/published-prices.js';

const URL = 'http://127.0.0.1:1';
/** None of them is called. */
const providers = [
  { name: 'router', url: URL },
  { name: 'spare', url: URL },
  { name: 'groq', url: 'https://api.groq.com/openai/v1' },
  { name: 'vertex', cloud: { type: 'vertex', project: 'acme', region: 'global' } },
  { name: 'vertex-url', url: 'https://us-east5-aiplatform.googleapis.com/v1' },
  { name: 'gemini', url: 'https://generativelanguage.googleapis.com/v1beta/openai' },
  { name: 'azure', cloud: { type: 'azure', resource: 'acme' } },
  { name: 'aws', cloud: { type: 'bedrock', region: 'us-east-1' } },
].map((provider) => ({ dialect: 'openai', ...provider }));
const OWN = { input: 7, output: 7 };

function open(t: Test, model: object, prices = {}) {
  const directory = t.testdir({
    'gateway.yaml': JSON.stringify({ providers, models: [model], pricesFile: 'prices.yaml' }),
    'prices.yaml': JSON.stringify({ prices }),
  });
  return readGatewayConfig(join(directory, 'gateway.yaml'));
}

t.test('every provider of the bundled catalog is listed', async (t) => {
  t.strictSame((await waitForUpdate())!.map(({ id }) => id).sort(), CATALOG_PROVIDERS.toSorted());
});

t.test('a model has its vendor’s price, unless its name is ambiguous', async (t) => {
  for (const [provider, name, input, prices] of [
    ['router', 'mistral-small-latest', 0.15],
    ['router', 'mistral-small-latest', 7, { 'mistral-small-latest': OWN }],
    ['router', 'gemini/gemini-2.5-flash', 0.3],
    ['router', 'openai/gpt-5-mini', 0.25],
    ['groq', 'llama-3.3-70b-versatile', 0.59],
    ['groq', 'mistral-small-latest', undefined],
    ['router', 'llama-3.3-70b-versatile', undefined],
    ['router', 'openai/gpt-oss-120b', undefined],
    ['router', 'deepseek-r1:8b', undefined],
    ['router', 'local/mistral-7b', undefined],
  ] as const) {
    const { models } = await open(t, { name, provider }, prices);
    t.equal(models.get(name)!.rates?.input, input, `${name} at ${provider}`);
  }
  const { models } = await open(t, { name: 'gemini-*', provider: 'router' });
  t.ok(models.has('gemini-2.5-flash'), 'a pattern lists the vendor’s models');
});

t.test('Vertex keeps the price of a model that the Gemini API has replaced', async (t) => {
  for (const [provider, name, input] of [
    ['vertex', 'google/gemini-2.5-pro', 1.25],
    ['vertex', 'google/gemini-2.5-pro-preview-06-05', 1.25],
    ['vertex-url', 'gemini-2.5-pro', 1.25],
    ['router', 'vertex_ai/gemini-2.5-pro', 1.25],
    ['gemini', 'gemini-2.5-pro', 1.5],
    ['router', 'gemini/gemini-2.5-pro', 1.5],
  ] as const) {
    const { models } = await open(t, { name, provider });
    t.equal(models.get(name)!.rates?.input, input, `${name} at ${provider}`);
  }
  const ids = ['gemini-2.5-pro', 'gemini-2.5-flash'];
  const prices = { input_mtok: 2, output_mtok: 9 };
  const models = ids.map((id) => ({ id, match: { equals: id }, prices }));
  const catalog = new PriceCatalog().withDownload([{ id: 'google', models }]);
  const inputs = ids.map((id) => catalog.price(VERTEX, id)?.entry.input);
  t.strictSame(inputs, [1.25, 2], 'a download changes only the other models');
});

t.test('an open model’s price is an estimate, unless it is the host’s or the file’s', async (t) => {
  const usage = { input: 1, cacheRead: 0, cacheWrite: 0, cacheWrite1h: 0, output: 1 };
  for (const [provider, name, isEstimate, prices] of [
    ['router', 'gpt-oss-120b', true],
    ['router', 'gpt-oss-120b', false, { 'gpt-oss-120b': OWN }],
    ['groq', 'openai/gpt-oss-120b', false],
    ['router', 'gpt-5-mini', false],
  ] as const) {
    const { models } = await open(t, { name, provider }, prices);
    t.equal(models.get(name)!.price!.isEstimate(usage), isEstimate, `${name} at ${provider}`);
  }
});

t.test('a fallback costs what its own model costs', async (t) => {
  const haiku = 'claude-haiku-4-5';
  const sonnet = 'claude-sonnet-4-6';
  for (const [name, model, servedAs, input, prices] of [
    ['spare', sonnet, sonnet, 3],
    ['spare', sonnet, sonnet, 3, { [haiku]: OWN }],
    ['spare', sonnet, sonnet, 7, { [sonnet]: OWN }],
    ['spare', sonnet, sonnet, 7, { [`spare/${haiku}`]: OWN }],
    ['spare', 'tiny', 'tiny', 7, { tiny: OWN }],
    ['spare', 'mistral-small-latest', 'mistral-small', 0.15],
    ['aws', `global.anthropic.${sonnet}`, sonnet, 3],
    ['aws', `global.anthropic.${haiku}-20251001-v1:0`, undefined, 1],
    ['spare', `${sonnet}-canary`, undefined, 1],
    ['azure', 'production', undefined, 7, { production: OWN }],
  ] as const) {
    const entry = { name: haiku, providers: [{ name: 'router' }, { name, model }] };
    const fallback = (await open(t, entry, prices)).models.get(haiku)!.candidates![1]!;
    t.strictSame([fallback.servedAs, fallback.rates?.input], [servedAs, input], model);
  }
});
