/** Which of a model's providers a call can go to: by its API, its tools and the catalog. */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { readGatewayConfig } from '#apps/gateway/config/config.js';
import { APIS, PATHS, requestFor } from '../../fixtures/gateway/client.js';
import { GatewaySite, writeGatewayFiles } from '../../fixtures/gateway/site.js';
import { containing, matches, rejectsWith } from '../../fixtures/match.js';

const site = await GatewaySite.start(t);
const { provider } = site;
const { credential } = await site.device();
const EUROPE = {
  type: 'bedrock',
  region: 'eu-central-1',
  inferenceProfile: 'eu',
  catalogIds: true,
};
const SEARCH = { tools: [{ type: 'web_search_20250305', name: 'web_search' }] };
const PROVIDERS = [
  { name: 'a1', dialect: 'anthropic' },
  { name: 'a2', dialect: 'anthropic' },
  { name: 'o1', dialect: 'openai' },
  { name: 'o2', dialect: 'openai' },
  { name: 'aws', dialect: 'anthropic', cloud: EUROPE },
  { name: 'aws-openai', dialect: 'openai', cloud: EUROPE },
].map((one) => ({ ...one, url: `${provider.url}/${one.name}`, keyFile: 'key' }));

const entry = (name: string, providers: string[], more: object = {}) => ({
  name,
  providers: providers.map((one) => ({ name: one })),
  ...more,
});

/** Providers whose names are in `failing` return 503. */
async function start(t: Test, ...models: object[]) {
  const gateway = await site.gateway(t, { config: { providers: PROVIDERS, models } });
  const failing = new Set<string>();
  const nameOf = ({ path }: { path: string }): string => path.split('/')[1]!;
  provider.onCall = (call) => (failing.has(nameOf(call)) ? call.reply(503, {}) : call.finish());
  /** The outcome, and the providers that were called. */
  const send = async (api: keyof typeof PATHS, fields: object, headers = {}) => {
    const before = provider.calls.length;
    const body = requestFor(api, fields);
    const reply = await gateway.call(credential, { path: PATHS[api], body, headers });
    return { reply, route: [reply.outcome, ...provider.calls.slice(before).map(nameOf)] };
  };
  const route = async (...given: Parameters<typeof send>) => (await send(...given)).route;
  const listed = async (): Promise<string[]> => {
    const { json } = await gateway.call(credential, { method: 'GET', path: '/v1/models' });
    return json.data.map(({ id }: { id: string }) => id);
  };
  return { send, route, listed, failing };
}

t.test('a call fails over only among the providers of its API', async (t) => {
  const { route, failing } = await start(t, entry('mini', ['a1', 'o1', 'a2', 'o2']));
  const model = 'mini';
  t.strictSame(await route('messages', { model }), ['200', 'a1']);
  t.strictSame(await route('chat', { model }), ['200', 'o1']);
  failing.add('o1').add('a1').add('a2');
  t.strictSame(await route('responses', { model }), ['200', 'o1', 'o2']);
  t.strictSame(await route('messages', { model }), ['503', 'a1', 'a2']);
});

t.test('one entry’s cap and one kill cover both APIs, and it is listed once', async (t) => {
  const { route, listed } = await start(t, entry('mini', ['a1', 'o1'], { outputCap: 7 }));
  for (const api of ['chat', 'messages'] as const) {
    await route(api, { model: 'mini' });
    t.equal(provider.last.json.max_tokens, 7);
  }
  t.strictSame(await listed(), ['mini']);
  await site.kill(t, 'provider', 'a1');
  t.strictSame(await route('messages', { model: 'mini' }), ['403 killed']);
  t.strictSame(await route('chat', { model: 'mini' }), ['200', 'o1']);
  t.strictSame(await listed(), ['mini']);
  await site.kill(t, 'model', 'mini');
  for (const api of APIS) t.strictSame(await route(api, { model: 'mini' }), ['403 killed']);
  t.strictSame(await listed(), []);
});

t.test(
  'a broader pattern does not serve a model through an API that its entry lacks',
  async (t) => {
    const { send } = await start(t, entry('claude-*', ['a1']), entry('*', ['o1']));
    const { reply, route } = await send('chat', { model: 'claude-sonnet-4-6' });
    t.strictSame(route, ['404 model_not_found']);
    matches(t, reply.text, containing('uses the anthropic API'));
  },
);

t.test('a name that a pattern cannot match is rejected with the reason', async (t) => {
  const { send } = await start(t, entry('local/*', ['o1']));
  t.match((await send('chat', { model: 'local/Qwen3:8b' })).reply.text, /local\/\* .*own entry/);
  t.notMatch((await send('chat', { model: 'Qwen3:8b' })).reply.text, /pattern/);
});

t.test('two entries of one name are rejected with the form that works', async (t) => {
  const models = [entry('mini', ['a1']), entry('mini', ['o1'])];
  const directory = writeGatewayFiles(site.directory, '', { providers: PROVIDERS, models });
  const reading = readGatewayConfig(join(directory, 'gateway.yaml'));
  await rejectsWith(t, reading, { message: /appears twice. One entry can list providers of both/ });
});

t.test('web search skips a Bedrock fallback, also in a session that has moved there', async (t) => {
  const tools = { providerTools: ['web_search'] };
  const { route, failing } = await start(
    t,
    entry('claude', ['a1', 'aws'], tools),
    entry('opus', ['aws', 'a2'], tools),
  );
  const session = { 'x-halo-session': 'one' };
  const mention = { system: 'web_search' };
  failing.add('a1');
  t.strictSame(await route('messages', mention, session), ['200', 'a1', 'aws']);
  t.strictSame(await route('messages', SEARCH, session), ['503', 'a1']);
  failing.clear();
  t.strictSame(await route('messages', SEARCH, session), ['200', 'a1']);
  t.strictSame(await route('messages', {}, session), ['200', 'aws'], 'the session keeps its cache');
  t.strictSame(await route('messages', { model: 'opus', ...SEARCH }), ['200', 'aws']);
});

t.test('a model that the geography lacks is rejected, and goes nowhere else', async (t) => {
  const { send, route, listed } = await start(
    t,
    entry('gpt-*', ['aws-openai', 'o1']),
    entry('claude-*', ['aws']),
  );
  const { reply, route: taken } = await send('responses', { model: 'gpt-5.6-sol' });
  t.strictSame(taken, ['404 model_not_found']);
  t.match(reply.text, /no eu inference profile on Bedrock for gpt-5.6-sol.*providerModel/);
  t.strictSame(await route('messages', { model: 'claude-opus-4-1' }), ['200', 'aws']);
  t.equal(provider.last.json.model, 'eu.anthropic.claude-opus-4-1-20250805-v1:0');
  const names = await listed();
  const isListed = (name: string): boolean => names.includes(name);
  const wanted = ['claude-opus-5', 'claude-fable-5-1', 'claude-2', 'gpt-5.6-sol', 'gpt-4o'];
  t.strictSame(wanted.filter(isListed), ['claude-opus-5']);
});
