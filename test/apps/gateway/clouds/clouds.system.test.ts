/** The gateway and the vendors' SDKs call one mock cloud, with the real credential chains. */

import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { AnthropicFoundry } from '@anthropic-ai/foundry-sdk';
import Anthropic from '@anthropic-ai/sdk';
import { AnthropicVertex } from '@anthropic-ai/vertex-sdk';
import { DefaultAzureCredential, getBearerTokenProvider } from '@azure/identity';
import OpenAI from 'openai';
import t from 'tap';
import { PATHS, requestFor } from '#test/fixtures/gateway/client.js';
import { CLOUD_KEY, MockCloud } from '#test/fixtures/gateway/mock-cloud.js';
import { COST, TEXT } from '#test/fixtures/gateway/replies.js';
import { GatewaySite, MODELS, PROGRAM, writeGatewayFiles } from '#test/fixtures/gateway/site.js';
import type { ProviderCall } from '#test/fixtures/gateway/stand-in.js';
import { matches } from '#test/fixtures/match.js';
import { run } from '#test/fixtures/programs/child.js';

const site = await GatewaySite.start(t);
const cloud = await MockCloud.start();
t.teardown(() => cloud.close());
// Hide this machine's environment variables from the libraries. This file has its own process.
const environment = cloud.environment(mkdtempSync(join(site.directory, 'home-')));
for (const name of Object.keys(process.env)) if (!name.startsWith('TAP')) delete process.env[name];
Object.assign(process.env, environment);
// The gateway loads these on first use, within its time limit for obtaining a credential.
await import('#apps/gateway/clouds/aws.js');
await import('#apps/gateway/clouds/azure.js');
await import('#apps/gateway/clouds/google.js');
const keyFile = join(site.directory, 'cloud.key');
writeFileSync(keyFile, CLOUD_KEY, { mode: 0o600 });

const PROVIDERS = {
  bedrock: { url: `${cloud.url}/anthropic`, cloud: { type: 'bedrock', region: 'us-east-1' } },
  vertex: { url: `${cloud.url}/v1`, cloud: { type: 'vertex', project: 'acme', region: 'global' } },
  azure: { url: `${cloud.url}/anthropic`, cloud: { type: 'azure', resource: 'acme' } },
};
/** With the query that Claude Code sends, which a signature must cover. */
const MESSAGE = { path: `${PATHS.messages}?beta=true`, body: requestFor('messages') };
const { credential } = await site.device();
const SDK = { maxRetries: 0 };

function configOf(provider: object, model: object = {}) {
  return {
    providers: [{ name: 'cloud', dialect: 'anthropic', ...provider }],
    models: [{ ...MODELS[1], provider: 'cloud', ...model }],
  };
}

/**
 * The parts of a request that must match between two clients. Tokens differ; the mock verifies
 * them.
 */
function wireOf({ url, json, headers }: ProviderCall) {
  const compared = /^(anthropic-(version|beta)|x-goog-user|content-type|(x-)?api-key)/;
  const shown = Object.entries(headers).filter(([name]) => compared.test(name));
  const scheme = headers.authorization?.split(' ')[0];
  return { url, json, scheme, headers: Object.fromEntries(shown) };
}

async function callsOf(client: Pick<AnthropicVertex, 'messages' | 'beta'>, model: string) {
  const before = cloud.calls.length;
  const messages = [{ role: 'user' as const, content: 'é "quoted" 🙂' }];
  const request = { model, max_tokens: 100, messages };
  await client.messages.create(request);
  const stream = client.beta.messages.stream({ ...request, betas: ['one', 'two'] });
  const text = await stream.finalText();
  await client.messages.countTokens({ model, messages });
  return { text, calls: cloud.calls.slice(before).map(wireOf) };
}

const azureToken = getBearerTokenProvider(
  new DefaultAzureCredential(),
  'https://ai.azure.com/.default',
);

t.test('Bedrock’s own headers are signed, and those for a proxy are not', async (t) => {
  const guardrail = 'x-amzn-bedrock-guardrailidentifier';
  const metadata = 'x-amzn-bedrock-request-metadata';
  const settings = {
    headers: { [guardrail]: 'ours', 'x-proxy': 'a' },
    headerFiles: { [metadata]: keyFile },
  };
  const gateway = await site.gateway(t, {
    config: configOf({ ...PROVIDERS.bedrock, ...settings }),
  });
  const headers = { [guardrail]: 'none' };
  t.equal((await gateway.call(credential, { ...MESSAGE, headers })).status, 200);
  matches(t, cloud.last.headers, { [guardrail]: 'ours', [metadata]: CLOUD_KEY, 'x-proxy': 'a' });
  t.notMatch(cloud.last.headers.authorization, 'x-proxy');
});

t.test('Vertex’s token count gets no added flags', async (t) => {
  const config = configOf({ ...PROVIDERS.vertex, adapt: true, addBetas: ['ours'] });
  const gateway = await site.gateway(t, { config });
  await gateway.call(credential, MESSAGE);
  t.equal(cloud.last.headers['anthropic-beta'], 'ours');
  await gateway.call(credential, { ...MESSAGE, path: `${PATHS.messages}/count_tokens` });
  t.equal(cloud.last.headers['anthropic-beta'], undefined);
});

t.test('URL, body and authentication match those of the vendors’ SDKs', async (t) => {
  // With this short lifetime, Azure's library does not reuse tokens from its process-wide cache.
  cloud.lifetimeSeconds = 120;
  const { bedrock, vertex, azure } = PROVIDERS;
  const vendors = [
    [{ ...bedrock, keyFile }, new Anthropic({ ...SDK, baseURL: bedrock.url, apiKey: CLOUD_KEY })],
    [
      vertex,
      new AnthropicVertex({ ...SDK, baseURL: vertex.url, projectId: 'acme', region: 'global' }),
    ],
    [azure, new AnthropicFoundry({ ...SDK, baseURL: azure.url, azureADTokenProvider: azureToken })],
    [
      { ...azure, keyFile },
      new AnthropicFoundry({ ...SDK, baseURL: azure.url, apiKey: CLOUD_KEY }),
    ],
  ] as const;
  for (const [provider, vendor] of vendors) {
    const providerModel = 'claude-x@20260101';
    const gateway = await site.gateway(t, { config: configOf(provider, { providerModel }) });
    const client = new Anthropic({ ...SDK, baseURL: gateway.url, apiKey: credential });
    const through = await callsOf(client as never, 'claude');
    t.strictSame(through, await callsOf(vendor as never, providerModel), provider.cloud.type);
    matches(t, through, { text: TEXT, calls: { length: 3 } });
  }
  const scopes = cloud.tokenCalls.filter(({ path }) => path === '/azure').map(({ url }) => url);
  t.strictSame([scopes.length > 1, new Set(scopes).size], [true, 1], 'the same Entra scope');
});

t.test('with SigV4, only the authentication differs from the plain SDK’s calls', async (t) => {
  const { bedrock } = PROVIDERS;
  const provider = { ...bedrock, cloud: { ...bedrock.cloud, inferenceProfile: 'us' } };
  const providerModel = 'claude-haiku-4-5-20251001';
  const gateway = await site.gateway(t, { config: configOf(provider, { providerModel }) });
  const payer = await site.device();
  const client = new Anthropic({ ...SDK, baseURL: gateway.url, apiKey: payer.credential });
  const plain = new Anthropic({ ...SDK, baseURL: bedrock.url, apiKey: CLOUD_KEY });
  const { calls } = await callsOf(plain as never, `us.anthropic.${providerModel}-v1:0`);
  const signed = calls.map((call) => ({ ...call, scheme: 'AWS4-HMAC-SHA256' }));
  t.strictSame(await callsOf(client as never, 'claude'), { text: TEXT, calls: signed });
  await gateway.settled();
  t.strictSame(await site.spent(payer.user), { used: 2 * COST, held: 0 });
});

t.test('each cloud serves the OpenAI dialect as its SDK would call it', async (t) => {
  const bases = {
    bedrock: ['/openai/v1', ''],
    azure: ['/openai/v1', ''],
    vertex: ['/v1', '/projects/acme/locations/global/endpoints/openapi'],
  } as const;
  for (const [type, provider] of Object.entries(PROVIDERS)) {
    const [base, below] = bases[type as keyof typeof bases];
    const config = configOf({ ...provider, dialect: 'openai', url: cloud.url + base });
    const gateway = await site.gateway(t, { config });
    const request = { model: 'claude', messages: [{ role: 'user' as const, content: 'Hi' }] };
    for (const [baseURL, apiKey] of [
      [`${gateway.url}/v1`, credential],
      [cloud.url + base + below, CLOUD_KEY],
    ]) {
      await new OpenAI({ ...SDK, baseURL, apiKey }).chat.completions.create(request);
    }
    const [ours, theirs] = cloud.calls.slice(-2).map(({ url, json }) => ({ url, json }));
    t.strictSame(ours, theirs, type);
  }
});

for (const [type, provider] of Object.entries(PROVIDERS)) {
  t.test(`${type}: calls share one token, which is replaced when it expires`, async (t) => {
    const gateway = await site.gateway(t, { config: configOf(provider) });
    const before = cloud.tokenCalls.length;
    const burst = async () => {
      const calls = Array.from({ length: 10 }, () => gateway.call(credential, MESSAGE));
      return [...new Set((await Promise.all(calls)).map(({ outcome }) => outcome))];
    };
    t.strictSame([await burst(), cloud.tokenCalls.length - before], [['200'], 1]);
    cloud.expireAll();
    const rejected = await gateway.call(credential, MESSAGE);
    t.match(rejected.outcome, /provider_key_refused/);
    t.strictSame([await burst(), cloud.tokenCalls.length - before], [['200'], 2]);
    t.notMatch(JSON.stringify([rejected.text, gateway.logs]), /mock-\d/);
  });

  t.test(`${type}: tokens are masked, and a client’s cloud headers are dropped`, async (t) => {
    const gateway = await site.gateway(t, { config: configOf(provider) });
    cloud.onAuthorized = (call) => {
      const { authorization = '', 'x-amz-security-token': token = authorization } = call.headers;
      call.reply(400, { token }, { 'x-echo': encodeURIComponent(String(token)) });
    };
    t.teardown(() => {
      cloud.onAuthorized = undefined;
    });
    const names = ['x-amz-date', 'x-amzn-bedrock-tier', 'x-goog-user-project', 'x-vertex-ai-tier'];
    const headers = Object.fromEntries(names.map((name) => [name, 'chosen']));
    const path = `${PATHS.messages}?$userProject=chosen&fields=chosen`;
    const reply = await gateway.call(credential, { ...MESSAGE, path, headers });
    matches(t, [reply.status, reply.json.token], [400, /\*{20}/]);
    t.notMatch(JSON.stringify([reply.text, reply.headers]), /mock-\d/);
    t.notMatch(JSON.stringify([cloud.last.url, cloud.last.headers]), /chosen/);
  });
}

t.test('a call that is killed while it waits for a token is never sent', async (t) => {
  const gateway = await site.gateway(t, { config: configOf(PROVIDERS.bedrock) });
  const victim = await site.device();
  const requested = new Promise<ProviderCall>((resolve) => {
    cloud.onTokenCall = resolve;
  });
  const waiting = gateway.call(victim.credential, MESSAGE);
  const tokenCall = await requested;
  cloud.onTokenCall = undefined;
  await site.kill(t, 'user', victim.user);
  t.equal((await waiting).outcome, '403 killed');
  const before = cloud.calls.length;
  cloud.issue(tokenCall);
  t.equal((await gateway.call(credential, MESSAGE)).outcome, '200');
  t.equal(cloud.calls.length, before + 1);
});

/** Runs the bundled `check --connect`, and reports which clouds' libraries it loaded. */
async function check(providers: object[], more: object = {}) {
  const models = [{ ...MODELS[1], provider: 'bedrock' }];
  const directory = writeGatewayFiles(site.directory, cloud.url, { providers, models });
  const recorder = join(directory, 'record.cjs');
  const list = join(directory, 'loaded');
  writeFileSync(
    recorder,
    // A debugger that attaches is told of every script that has been loaded.
    `process.on('exit', () => {
      const urls = [];
      const session = new (require('node:inspector').Session)();
      session.connect();
      session.on('Debugger.scriptParsed', ({ params }) => urls.push(params.url));
      session.post('Debugger.enable');
      session.disconnect();
      require('node:fs').writeFileSync(${JSON.stringify(list)}, urls.join());
    });`,
  );
  const file = join(directory, 'gateway.yaml');
  const args = ['--require', recorder, PROGRAM, 'check', '--connect', '--config-file', file];
  const { code, out } = await run(process.execPath, args, { env: { ...environment, ...more } });
  const loaded = readFileSync(list, 'utf8').match(/(?<=chunks\/cloud-)(?:aws|azure|google)/g);
  return { code, out, loaded: [...new Set(loaded)].sort() };
}

const ALL = Object.entries(PROVIDERS).map(([name, one]) => ({
  name,
  dialect: 'anthropic',
  ...one,
}));

t.test('check --connect verifies credentials, and ignores the proxy variables', async (t) => {
  const proxy = site.provider.url;
  const result = await check(ALL, { HTTPS_PROXY: proxy, HTTP_PROXY: proxy });
  matches(t, result, { code: 0, out: /ok +bedrock: .*\nok +vertex: .*\nok +azure: / });
  t.strictSame(result.loaded, ['aws', 'azure', 'google']);
  t.strictSame(site.provider.calls, []);
});

t.test('a gateway that obtains no cloud credentials loads none of the libraries', async (t) => {
  const direct = { name: 'bedrock', dialect: 'anthropic', url: cloud.url, keyFile: 'key' };
  const { code, out, loaded } = await check([direct]);
  t.strictSame([code, loaded], [1, []]);
  t.match(out, /failed +bedrock: .* denied access: 401 .*Expired: \*+.* Check the key in \S+key\./);
});

t.test('check --connect explains a failure without quoting the token service', async (t) => {
  cloud.onTokenCall = (call) => {
    if (!call.path.startsWith('/sts')) {
      return call.reply(400, { error: 'invalid_grant', error_description: 'confidential' });
    }
    const error = '<Error><Code>AccessDenied</Code><Message>confidential</Message></Error>';
    return call.response.writeHead(403).end(`<ErrorResponse>${error}</ErrorResponse>`);
  };
  const { code, out } = await check(ALL);
  t.equal(code, 1);
  t.match(out, /failed +bedrock: Cannot obtain AWS credentials \(AccessDenied\)\. Give the/);
  t.match(out, /failed +vertex: Cannot obtain a Google Cloud token \(invalid_grant\)/);
  t.match(out, /failed +azure: Cannot obtain a Microsoft Entra token \(\w+\)/);
  t.notMatch(out, /confidential/);
});
