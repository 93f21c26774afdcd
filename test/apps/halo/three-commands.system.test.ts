/** `halo init`, `halo up` and `halod setup`, as a new user runs them, with the providers' SDKs. */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import Anthropic from '@anthropic-ai/sdk';
import OpenAI from 'openai';
import t from 'tap';
import { parseToml } from '#coding-agents/settings/toml-patch.js';
import { call, open, streamOf } from '../../fixtures/gateway/client.js';
import { TestMcpServer } from '../../fixtures/gateway/mcp-server.js';
import { TEXT } from '../../fixtures/gateway/replies.js';
import { PROVIDER_KEY, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { containing, matches } from '../../fixtures/match.js';
import { freePort } from '../../fixtures/postgres/server.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup, programPath } from '../../fixtures/programs/new-setup.js';

const NEW_MODEL = 'claude-next-9';
const setup = await NewSetup.init(t, ['anthropic', 'openai']);
// The starter budget is daily.
setup.moveToNoon();
const { provider } = setup;
// Reserved, because the device's settings must stay valid when the server restarts.
const listen = ['--listen', `127.0.0.1:${await freePort()}`, '--metrics-listen', '127.0.0.1:0'];
const ports = [...listen, '--gateway-listen', `127.0.0.1:${await freePort()}`];
await setup.up(ports);
await setup.must('halod', 'setup', 'claude-code');

const claudeSettings = () => JSON.parse(setup.read('.claude/settings.json'));
const shell = async (command: string) => (await setup.spawn('sh', ['-c', command])).out.trim();
const token = await shell(claudeSettings().apiKeyHelper);
const outcome = async (model: string, credential = token) =>
  (await call(setup.ready.gatewayUrl, credential, streamOf('messages', { model }))).outcome;
const catalog = async () => (await setup.admin('GET', '/catalog')).items[0];
const until = (what: string, holds: () => Promise<boolean>) => eventually(holds, WITHIN_MS, what);

/** Whether the device can get an agent token. Polling with `halod token` would use up a core. */
async function isIssued(agent: string, audience = 'halo:gateway'): Promise<boolean> {
  const { credential } = JSON.parse(setup.read('.halod/device.json'));
  const response = await fetch(`${setup.ready.url}/api/v1/agent-credentials`, {
    method: 'POST',
    headers: { authorization: `Bearer ${credential}`, 'content-type': 'application/json' },
    body: JSON.stringify({ agent, audiences: [audience] }),
  });
  return (await response.text()).includes('"access_token"');
}

t.test('halo-gateway check finds the setup without an option', async (t) => {
  t.match(await setup.must('halo-gateway', 'check'), /^halos\/gateway\.yaml is valid/);
});

t.test('the settings let an SDK call a model, which is charged to the user', async (t) => {
  t.match(setup.output, /halo login-link ann/);
  t.notMatch(setup.output, /halo_[a-z]+_\w{49}/, 'without a terminal, no secret is printed');
  t.notMatch(setup.output, /corked/);
  const sdk = new Anthropic({ baseURL: claudeSettings().env.ANTHROPIC_BASE_URL, apiKey: token });
  const model = 'claude-haiku-4-5-20251001';
  const messages = [{ role: 'user' as const, content: 'Hello' }];
  matches(t, await sdk.messages.create({ model, max_tokens: 99, messages }), {
    content: [{ text: TEXT }],
  });
  matches(t, provider.last, { json: { model }, headers: { 'x-api-key': PROVIDER_KEY } });
  t.equal(await setup.spent(), 100 * 1 + 20 * 5, 'the catalog’s price');
  const credential = (await setup.must('halod', 'token')).trim();
  t.equal(await outcome(model, credential), '403 agent_required');
  const metrics = await (await fetch(`${setup.ready.metricsUrl}`)).text();
  t.match(metrics, /^halo_gateway_calls_total\{.*model="claude-haiku-4-5".*\} 1$/m);
});

t.test('Codex’s settings and an API key work with the OpenAI SDK', async (t) => {
  await setup.must('halod', 'setup', 'codex');
  const config: any = parseToml(setup.read('.codex/config.toml'));
  const { base_url: baseURL, auth } = config.model_providers.halos;
  const key = await setup.must('halo', 'key', 'create', 'bob', '--name', 'report');
  for (const apiKey of [(await setup.spawn(auth.command, auth.args)).out, key]) {
    const sdk = new OpenAI({ baseURL, apiKey: apiKey.trim() });
    t.equal((await sdk.responses.create({ model: 'gpt-4o', input: 'Hi' })).output_text, TEXT);
  }
  t.equal(await setup.spent('bob'), 100 * 2.5 + 20 * 10);
  const [id = ''] = /key_\S+/.exec(await setup.must('halo', 'key', 'list', '--user', 'Bob')) ?? [];
  await setup.must('halo', 'key', 'revoke', id);
  t.equal(await outcome(NEW_MODEL, key.trim()), '401 credential_invalid');
});

t.test('a kill, a policy and a budget on a model cover its dated aliases', async (t) => {
  const forbid = 'forbid (principal in Team::"engineering", action, resource == Model::"claude-b")';
  writeFileSync(join(setup.home, 'halos/policy/own.cedar'), `@id("own") ${forbid};`);
  const budget = '{name: c, per: all, models: [claude-c], unit: requests, period: day, limit: 0}';
  setup.edit('halos/policy/budgets.yaml', (text) => `${text}  - ${budget}\n`);
  await setup.must('halo', 'kill', 'model', 'claude-a', '--reason', 'A test.', '--wait', '--yes');
  await until('the budget', async () => (await outcome('claude-c')) !== '200');
  t.equal(await outcome('claude-a-20300101'), '403 killed');
  t.equal(await outcome('claude-b-20300101'), '403 policy_denied');
  t.equal(await outcome('claude-c-20300101'), '429 insufficient_quota');
  t.equal(await outcome('claude-A'), '404 model_not_found');
});

t.test('a forbid on a dated name applies, and a permit on one is reported', async (t) => {
  const reported = async (): Promise<string[]> =>
    (await setup.admin('GET', '/overview')).problems
      .filter(({ code }: any) => code === 'model_alias_ignored')
      .map(({ title }: any) => title);
  const rules = `
@id("dated") forbid (principal, action, resource == Model::"claude-d-20300101");
@id("useless") permit (principal, action, resource == Model::"claude-e-20300101");`;
  setup.edit('halos/policy/own.cedar', (text) => text + rules);
  await until('the report', async () => (await reported()).length > 0);
  t.strictSame(await reported(), ['A permit names claude-e-20300101, which never matches']);
  t.equal(await outcome('claude-d-20300101'), '403 policy_denied');
  const entry = 'models:\n  - {name: claude-e-20300101, provider: anthropic}';
  setup.edit('halos/gateway.yaml', (text) => text.replace(/^models:/m, entry));
  await until('the entry', async () => (await reported()).length === 0);
});

t.test('each configuration directory is set up and undone on its own', async (t) => {
  const before = claudeSettings();
  const inWork = (...more: string[]) =>
    setup.spawn(process.execPath, [programPath('halod'), 'setup', 'claude-code', ...more], {
      CLAUDE_CONFIG_DIR: 'work',
    });
  matches(t, await inWork(), {
    code: 0,
    out: containing(`Updated ${join(setup.home, 'work/settings.json')}`),
  });
  t.strictSame([claudeSettings(), JSON.parse(setup.read('work/settings.json'))], [before, before]);
  await inWork('--undo');
  t.strictSame([claudeSettings(), JSON.parse(setup.read('work/settings.json'))], [before, {}]);
});

t.test('a personal entry can be limited to teams', async (t) => {
  const path = 'halos/policy/workloads.yaml';
  setup.edit(path, (text) => text.replace(/(codex\n +)everyone: true/, '$1teams: [sales]'));
  await until('the denial', async () => !(await isIssued('codex')));
  const before = setup.read('.codex/config.toml');
  matches(t, await setup.run('halod', 'setup', 'codex'), { code: 1, err: /principal_not_own/ });
  t.equal(setup.read('.codex/config.toml'), before);
  setup.edit(path, (text) => text.replace('[sales]', '[engineering]'));
  await until('the token', () => isIssued('codex'));
});

t.test('a fallback price is flagged, and a running call keeps its price', async (t) => {
  const flagged = async (code: string): Promise<string> =>
    (await setup.admin('GET', '/overview')).problems.find((one: any) => one.code === code)?.detail;
  const priceOf = async () =>
    (await catalog()).models.find(({ name }: any) => name === NEW_MODEL)?.price;
  t.equal(await outcome(NEW_MODEL), '200');
  await until('the flag', async () => /claude-next-9/.test(await flagged('fallback_price')));
  const before = await setup.spent();

  const arriving = provider.next();
  const opening = open(setup.ready.gatewayUrl, token, streamOf('messages', { model: NEW_MODEL }));
  const running = await arriving;
  running.send(running.events[0] ?? '');
  const price = `prices:\n  ${NEW_MODEL}: {input: 1, output: 1}`;
  setup.edit('halos/prices.yaml', (text) => text.replace('prices:', price));
  await until('the price', async () => (await priceOf()).source === 'file');
  running.finish(1);
  t.match((await (await opening).ended).text, /message_stop/);
  t.equal(await outcome(NEW_MODEL), '200');
  t.equal((await setup.spent()) - before, 100 * 15 + 20 * 75 + 120);

  const valid = setup.read('halos/gateway.yaml');
  setup.edit('halos/gateway.yaml', (text) => `${text}\nrequireAgnet: false\n`);
  await until('the report', async () =>
    /requireAgnet/.test(await flagged('gateway_config_ignored')),
  );
  t.equal(await outcome(NEW_MODEL), '200');
  setup.edit('halos/gateway.yaml', () => valid);
  await until('the recovery', async () => (await catalog()).problem === undefined);
});

t.test('an added MCP server is verified, configured, printed and undone', async (t) => {
  const tools = await new TestMcpServer().listen();
  t.teardown(() => tools.close());
  const { gatewayUrl } = setup.ready;
  const mcp = `mcp: [{name: docs, url: "${tools.url}"}, {name: closed, url: "${tools.url}"}]`;
  setup.edit('halos/policy/workloads.yaml', (text) =>
    text.replace('# - http://127.0.0.1:8100', `- ${gatewayUrl}`),
  );
  setup.edit('halos/gateway.yaml', (text) => `${text}publicUrl: ${gatewayUrl}\n${mcp}\n`);
  await until('the audience', () => isIssued('claude-code', `${gatewayUrl}/mcp/docs`));
  await until('the servers', async () => (await catalog()).mcp.length === 2);
  matches(t, await setup.run('halod', 'setup', 'claude-code'), {
    code: 0,
    out: /^MCP servers: docs$/m,
    err: /skipped the MCP server closed: add \S+ to the audiences of claude-code/,
  });
  t.equal(tools.requests.length, 1);
  const { headersHelper } = JSON.parse(setup.read('.claude.json')).mcpServers.docs;
  matches(t, JSON.parse(await shell(headersHelper)), { Authorization: /^Bearer eyJ/ });

  matches(t, JSON.parse(await setup.must('halod', 'setup', 'claude-code', '--print')), {
    apiKeyHelper: 'halod token --agent claude-code --audience halo:gateway',
  });
  await setup.must('halod', 'setup', 'claude-code', '--undo');
  t.strictSame([claudeSettings(), JSON.parse(setup.read('.claude.json'))], [{}, {}]);
});

t.test('a restart keeps the gateway and the spend, and waits for a valid policy', async (t) => {
  const before = await setup.spent();
  t.equal(await outcome(NEW_MODEL), '200');
  t.equal(await setup.stop(), 0);
  t.notOk(['ready.json', 'halos/data/up.json'].some((one) => existsSync(join(setup.home, one))));
  const gatewayToken = setup.read('halos/secrets/gateway-token');
  const broken = join(setup.home, 'halos/policy/broken.cedar');
  writeFileSync(broken, 'permit (');
  const starting = setup.up(ports);
  await setup.printed(/The policy is invalid/);
  matches(t, await setup.run('halo', 'status'), { code: 1, out: /broken\.cedar/ });
  t.match(await setup.must('halo', 'kill', 'list'), /claude-a/);
  rmSync(broken);
  await starting;
  t.equal(await setup.spent(), before + 120);
  t.equal(setup.read('halos/secrets/gateway-token'), gatewayToken);
  t.equal((await setup.admin('GET', '/gateways')).items.length, 1);
  t.equal(await outcome(NEW_MODEL), '200');
  await setup.must('halo', 'kill', 'user', 'ann', '--reason', 'A test.', '--wait');
  t.equal(await outcome(NEW_MODEL), '403 killed');
});

t.test('setup enrolls again after a fresh start, and never for another user', async (t) => {
  await setup.stop();
  rmSync(join(setup.home, 'halos/data'), { recursive: true });
  await setup.up([...listen, '--gateway-listen', '127.0.0.1:0', '--new-storage']);
  setup.edit('halos/gateway.yaml', (text) => text.replace(/^(publicUrl|mcp):.*/gm, ''));
  await until('the URL', async () => (await catalog())?.url === setup.ready.gatewayUrl);
  matches(t, await setup.run('halod', 'setup', 'claude-code'), { code: 0, err: /^Enrolled as/ });
  const asBob = await setup.run('halod', 'setup', 'claude-code', '--user', 'bob');
  matches(t, asBob, { code: 2, err: /already enrolled at \S+ for ann/ });
  const { id } = (await setup.admin('GET', '/devices')).items[0];
  await setup.must('halo', 'devices', 'revoke', id, '--reason', 'A test.');
  matches(t, await setup.run('halod', 'setup', 'claude-code'), { code: 3, err: /device_revoked/ });
});
