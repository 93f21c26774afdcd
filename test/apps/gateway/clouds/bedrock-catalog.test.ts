/** Bedrock's model IDs come from the catalog, and stay within the chosen geography. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { findProvider } from '@pydantic/genai-prices';
import t from 'tap';
import { BedrockCatalog } from '#apps/gateway/clouds/bedrock-catalog.js';
import { targetOf } from '#apps/gateway/clouds/probes.js';
import { runHaloGateway } from '#apps/gateway/commands/program.js';
import { readGatewayConfig } from '#apps/gateway/config/config.js';
import { runHalo } from '#apps/halo/program.js';
import { parseCatalogData } from '#pricing/catalog-data.js';
import { catalogText } from '#pricing/catalog-file.js';
import { PriceCatalog } from '#pricing/published-prices.js';
import { writeGatewayFiles } from '#test/fixtures/gateway/site.js';
import { matches, rejectsWith } from '#test/fixtures/match.js';
import { runInProcess } from '#test/fixtures/programs/run-in-process.js';

const directory = t.testdir({ key: 'a-direct-key' });
const catalog = new PriceCatalog();
const bedrock = new BedrockCatalog(catalog);
const cloudIn = (inferenceProfile: string | undefined) =>
  ({ type: 'bedrock', region: 'eu-central-1', inferenceProfile }) as const;

/** The file of a gateway with the providers `aws`, in Europe, and `direct`. */
function configWith(model: object, cloud: object = { catalogIds: true }): string {
  const providers = [
    { name: 'aws', dialect: 'openai', cloud: { ...cloudIn('eu'), ...cloud }, priceFactor: 1.1 },
    { name: 'direct', dialect: 'openai', url: 'http://127.0.0.1:1' },
  ];
  return join(writeGatewayFiles(directory, '', { providers, models: [model] }), 'gateway.yaml');
}

let setups = 0;

async function init(providers: string, region: string, ...more: string[]) {
  setups += 1;
  const setup = join(directory, `setup-${setups}`);
  const key = providers === 'bedrock' ? [] : ['--provider-key-file', join(directory, 'key')];
  const options = ['--provider', providers, '--aws-region', region, ...key, ...more];
  const { err, exitCode } = await runInProcess(runHalo, ['init', setup, ...options]);
  const file = join(setup, 'gateway.yaml');
  const config = existsSync(file) ? await readGatewayConfig(file) : undefined;
  return { err, exitCode, setup, config: config! };
}

t.test('an ID is the catalog’s, and only an unknown model or profile has none', async (t) => {
  for (const [profile, model, expected] of [
    ['us', 'gpt-5.6-sol', 'us.openai.gpt-5.6-sol'],
    ['in', 'gpt-5.6-luna', 'in.openai.gpt-5.6-luna'],
    ['global', 'gpt-5.4', 'openai.gpt-5.4'],
    ['us', 'gpt-oss-120b', 'openai.gpt-oss-120b-1:0'],
    ['eu', 'claude-sonnet-4-6', 'eu.anthropic.claude-sonnet-4-6'],
    ['eu', 'claude-sonnet-4-0', 'eu.anthropic.claude-sonnet-4-20250514-v1:0'],
    ['eu', 'claude-opus-4-5', 'eu.anthropic.claude-opus-4-5-20251101-v1:0'],
    ['us', 'claude-3-5-sonnet-20241022', 'us.anthropic.claude-3-5-sonnet-20241022-v2:0'],
    ['us', 'claude-3-5-sonnet-20240620', 'us.anthropic.claude-3-5-sonnet-20240620-v1:0'],
    ['eu', 'gpt-5.6-sol', 'unlisted'],
    ['in', 'gpt-5.6-sol', 'unlisted'],
    ['eu', 'gpt-99-sol', 'unlisted'],
    ['us-gov', 'claude-opus-5', 'unlisted'],
    ['global', 'claude-opus-4-1', 'unlisted'],
    ['us', 'gpt-99-sol', undefined],
    ['eu', 'claude-opus-99', undefined],
    ['sa', 'claude-opus-5', undefined],
    ['eu', 'global.openai.gpt-5.6-sol', undefined],
  ] as const) {
    const { id, unlisted } = bedrock.find(cloudIn(profile), model);
    t.equal(unlisted ? 'unlisted' : id, expected, `${model} in ${profile}`);
  }
});

t.test('no model gets an ID that the catalog lacks, or another profile', async (t) => {
  const models = [...catalog.ids('anthropic'), ...catalog.ids('openai')];
  for (const profile of ['global', 'us', 'us-gov', 'eu', 'apac', 'au', 'jp', 'in']) {
    const ids = models.flatMap((model) => bedrock.find(cloudIn(profile), model).id ?? []);
    const isWrong = (id: string): boolean =>
      !catalog.price('aws', id) || ![profile, 'openai'].includes(id.split('.')[0]!);
    t.strictSame([ids.length > 5, ids.filter(isWrong)], [true, []], profile);
  }
});

t.test('the guide’s examples are IDs that the gateway sends', async (t) => {
  const page = readFileSync(new URL('../../../../../docs/guides/providers.md', import.meta.url));
  const examples = [...String(page).matchAll(/`([^`]+)` becomes `((\w+)\.\w+\.[^`]+)`/g)];
  t.ok(examples.length >= 2);
  for (const [, model, id, profile] of examples) {
    t.equal(bedrock.find(cloudIn(profile), model!).id, id);
  }
});

t.test('a fallback that lacks the model is left out, with a warning', async (t) => {
  const providers = [{ name: 'direct' }, { name: 'aws' }];
  const config = await readGatewayConfig(configWith({ name: 'gpt-5.6-sol', providers }));
  const served = { provider: { name: 'direct' }, candidates: undefined, unavailable: undefined };
  matches(t, config.models.get('gpt-5.6-sol'), served);
  matches(t, config.warnings, [/no eu inference profile.* aws does not serve gpt-5.6-sol/]);
  t.equal(targetOf(config, config.providers[0]!).isServed, false);
});

t.test('a setup without catalogIds sends what it did, with a warning', async (t) => {
  const path = configWith({ name: 'gpt-5.6-sol', provider: 'aws' }, {});
  const { models, warnings } = await readGatewayConfig(path);
  matches(t, models.get('gpt-5.6-sol'), { unavailable: undefined, cloudId: undefined });
  matches(t, warnings, [/aws may not serve gpt-5.6-sol/]);
});

t.test('an explicit ID or a newer catalog makes a model available', async (t) => {
  const id = 'eu.openai.gpt-5.6-sol';
  const model = { name: 'gpt-5.6-sol', provider: 'aws' };
  const explicit = await readGatewayConfig(configWith({ ...model, providerModel: id }));
  matches(t, explicit.models.get(model.name), { providerModel: id, unavailable: undefined });
  const path = configWith({ ...model, maxInputTokens: 1000 });
  t.ok((await readGatewayConfig(path)).models.get(model.name)?.unavailable);
  const added = { id: 'regional.openai.gpt-5.6-sol', match: { equals: id } };
  const data = parseCatalogData([
    ...['anthropic', 'openai'].map((providerId) => findProvider({ providerId })),
    { id: 'aws', models: [{ ...added, prices: { input_mtok: 1, output_mtok: 1 } }] },
  ]);
  writeFileSync(join(path, '../price-catalog.json'), catalogText(data, '2030-01-01'));
  const updated = await readGatewayConfig(path);
  matches(t, updated.models.get(model.name), { cloudId: id, unavailable: undefined });
  t.equal(targetOf(updated, updated.providers[0]!).model, id);
  const withoutProfile = configWith(model, { catalogIds: true, inferenceProfile: undefined });
  await rejectsWith(t, readGatewayConfig(withoutProfile), { message: /needs an inferenceProfile/ });
});

t.test('init in Europe offers no model for Codex, and says so', async (t) => {
  const { err, config } = await init('bedrock', 'eu-central-1');
  t.match(err, /^warning: .*no eu inference profile.*Codex does not use Bedrock[^\n]*\n$/);
  matches(t, config.providers, [{ name: 'bedrock', cloud: { catalogIds: true } }]);
  const options = ['--provider', 'bedrock', '--aws-region', 'eu-west-1', '--model', 'gpt-6-sol'];
  const only = ['--config-file', join(directory, 'only/gateway.yaml')];
  const gateway = await runInProcess(runHaloGateway, ['init', ...options, ...only]);
  t.match(gateway.err, /no eu inference profile on Bedrock for gpt-6-sol/);
});

t.test('init never lets calls leave the region’s geography unasked', async (t) => {
  t.equal((await init('bedrock', 'us-east-1')).err, '');
  matches(t, await init('bedrock', 'ap-northeast-1'), {
    exitCode: 2,
    err: /needs --aws-inference-profile/,
  });
  const choose = (name: string) =>
    init('bedrock', 'ap-northeast-1', '--aws-inference-profile', name);
  t.equal((await choose('global')).err, '');
  const { config } = await choose('JP');
  t.equal(config.models.get('claude-opus-5')?.cloudId, 'jp.anthropic.claude-opus-5');
  matches(t, await choose('j/p'), { exitCode: 2, err: /--aws-inference-profile must be/ });
  t.match((await init('bedrock,anthropic', 'eu-west-1')).err, /also run at anthropic, so calls/);
});

t.test('init warns of a profile that is unknown, or of another geography', async (t) => {
  const errOf = async (region: string, profile: string) =>
    (await init('bedrock', region, '--aws-inference-profile', profile)).err;
  t.match(await errOf('eu-central-1', 'europe'), /eu-central-1 has .* eu and global, not europe/);
  t.match(await errOf('eu-central-1', 'us'), /eu-central-1 has .* eu and global, not us/);
  t.match(await errOf('ap-northeast-1', 'japan'), /catalog knows no inference profile japan/);
  t.equal(await errOf('eu-central-1', 'global'), '');
  t.equal(await errOf('ca-central-1', 'us'), '');
});

t.test('init keeps web search at Anthropic if Bedrock is only its fallback', async (t) => {
  const toolsOf = async (providers: string, model: string) =>
    (await init(providers, 'us-east-1')).config.models.get(model)?.providerTools;
  t.strictSame(await toolsOf('anthropic,bedrock', 'claude-opus-5'), ['web_search']);
  t.strictSame(await toolsOf('bedrock,anthropic', 'claude-opus-5'), []);
  t.strictSame(await toolsOf('openai,bedrock', 'gpt-6-sol'), [], 'Codex can still fail over');
});
