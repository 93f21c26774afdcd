/** Codex's search, Anthropic's fallbacks and MCP's tool errors, through a gateway and a server. */
import t from 'tap';
import { PATHS, requestFor } from '#test/fixtures/gateway/client.js';
import { GATEWAY_URL, GatewaySite, MODELS, WITHIN_MS } from '#test/fixtures/gateway/site.js';
import { matches } from '#test/fixtures/match.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';

const site = await GatewaySite.start(t, {
  'schema.cedarschema': `entity User; entity Agent; entity Model; entity Tool;
    action "model:call" appliesTo { principal: [User, Agent], resource: [Model] };
    action "tool:call" appliesTo { principal: [User, Agent], resource: [Tool] };`,
  'main.cedar': `@id("all") permit (principal is User, action, resource);
    @id("no-free") forbid (principal, action, resource == Model::"free");`,
  'halos.yaml': 'version: 1',
});
const { provider, server } = site;
const searching = { provider: 'openai', providerTools: ['web_search'], maxInputTokens: 1_000 };
const config = {
  decide: true,
  models: [
    ...MODELS.filter(({ name }) => name !== 'free'),
    { name: 'opus', provider: 'anthropic', maxInputTokens: 10_000, outputCap: 50 },
    { name: 'free', provider: 'anthropic', maxInputTokens: 10_000 },
    // It takes the prices of `claude`, which has a fee for searches.
    { name: 'finder', providerModel: 'claude', ...searching },
  ],
  publicUrl: GATEWAY_URL,
  mcp: [{ name: 'ops', url: `${provider.url}/mcp` }],
};
const gateway = await site.gateway(t, { config });

async function recordsOf(user: string, count: number): Promise<any[]> {
  const list = async () => (await server.admin('GET', `/api/v1/calls?user=${user}`)).json.items;
  await eventually(async () => (await list()).length >= count, WITHIN_MS, 'the records');
  return list();
}

t.test('a search is charged its fee, and needs the tool, no kill and a budget', async (t) => {
  const { user, credential } = await site.device();
  const search = (model: string) =>
    gateway.call(credential, {
      path: '/v1/alpha/search',
      body: { model, commands: { search_query: [{ q: 'node' }] }, max_output_tokens: 10_000 },
    });
  provider.onCall = (call) => call.reply(200, { output: 'Found it' });
  t.strictSame((await search('finder')).json, { output: 'Found it' });
  t.equal(provider.last.path, '/v1/alpha/search');
  const fee = { microusd: 10_000, toolMicrousd: 10_000, inputTokens: 0, estimated: true };
  matches(t, await recordsOf(user, 1), [{ outcome: 'ok', ...fee }]);
  const forwarded = provider.calls.length;
  t.equal((await search('mini')).outcome, '403 provider_tool_denied');
  await t.test('while it is killed', async (t) => {
    await site.kill(t, 'tool', 'openai%2Fweb_search');
    t.equal((await search('finder')).outcome, '403 killed');
  });
  await site.setLimit(user, 10_000);
  t.equal((await search('finder')).outcome, '429 insufficient_quota');
  t.equal(provider.calls.length, forwarded);
});

t.test('a call with fallbacks needs every model that it names', async (t) => {
  const { user, credential } = await site.device();
  const call = (model: string) =>
    gateway.call(credential, {
      path: PATHS.messages,
      body: requestFor('messages', { fallbacks: [{ model }] }),
    });
  const counts = { input_tokens: 100, output_tokens: 10 };
  const usage = { ...counts, iterations: [{ type: 'fallback_message', model: 'opus', ...counts }] };
  provider.onCall = (one) => one.reply(200, { usage });
  t.equal((await call('opus')).status, 200);
  t.strictSame(provider.last.json.fallbacks, [{ model: 'opus', max_tokens: 50 }]);
  await gateway.settled();
  t.strictSame(await site.spent(user), { used: 100 * 5 + 10 * 25, held: 0 });
  const forwarded = provider.calls.length;
  t.equal((await call('free')).outcome, '403 policy_denied');
  t.equal((await call('unknown')).outcome, '404 model_not_found');
  await site.kill(t, 'model', 'opus');
  t.equal((await call('opus')).outcome, '403 killed');
  t.equal(provider.calls.length, forwarded);
});

t.test('a failed tool call is marked, and its text is not kept', async (t) => {
  const audiences = [`${GATEWAY_URL}/mcp/ops`];
  const { key } = (
    await server.admin('POST', '/api/v1/api-keys', { user: 'tina', name: 'tools', audiences })
  ).json;
  const answers: Record<string, object> = {
    works: { result: { structuredContent: { isError: true, error: {} } } },
    fails: { result: { isError: true, content: [{ type: 'text', text: 'PRIVATE' }] } },
    breaks: { error: { code: -32603, message: 'PRIVATE' } },
  };
  for (const isStream of [false, true]) {
    provider.onCall = (call) => {
      const message = { jsonrpc: '2.0', id: 1, ...answers[call.json.params.name] };
      if (!isStream) return call.reply(200, message);
      call.send(`event: message\ndata: ${JSON.stringify(message)}\n\n`);
      return call.response.end();
    };
    for (const name of Object.keys(answers)) {
      const body = { jsonrpc: '2.0', id: 1, method: 'tools/call', params: { name } };
      t.equal((await gateway.call(key, { path: '/mcp/ops', body })).status, 200);
    }
  }
  const records = await recordsOf('tina', 6);
  t.strictSame(
    [...new Set(records.map((one) => `${one.tool} ${one.outcome} ${one.toolError}`))].sort(),
    ['ops/breaks ok true', 'ops/fails ok true', 'ops/works ok undefined'],
  );
  t.notMatch(JSON.stringify([records, gateway.logs]), 'PRIVATE');
});
