/** The official MCP client and server, with the gateway between them. */
import { discoverAuthorizationServerMetadata } from '@modelcontextprotocol/sdk/client/auth.js';
import { Client } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import t, { type Test } from 'tap';
import { publicKeyOf } from '#command-line/files/signing-key.js';
import { PUBLIC_URL } from '../../fixtures/agents/site.js';
import { open } from '../../fixtures/gateway/client.js';
import { TestMcpServer } from '../../fixtures/gateway/mcp-server.js';
import { GATEWAY_URL, GatewaySite, PROVIDER_KEY, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { claimsOf, KEYS, MANDATE_POLICY, signed } from '../../fixtures/mandates.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

const SCHEMA = `entity User; entity Agent; entity Tool; entity Mcp_Server;
action "mcp:use" appliesTo { principal: [User, Agent], resource: [Mcp_Server] };
action "tool:call" appliesTo { principal: [User, Agent], resource: [Tool],
  context: { arguments: { force?: Bool } } };`;
const POLICIES = `@id("use") permit (principal, action, resource == Mcp_Server::"ops");
@id("echo") permit (principal, action, resource == Tool::"ops/echo");
@id("wait") permit (principal, action, resource == Tool::"ops/wait");
@id("deploy") @approval("required") permit (principal, action, resource == Tool::"ops/deploy");
@id("no-force") forbid (principal, action == Action::"tool:call", resource)
  when { context.arguments has force && context.arguments.force };`;
const AUDIENCE = `${GATEWAY_URL}/mcp/ops`;
const ACCEPT = { accept: 'application/json, text/event-stream' };

const site = await GatewaySite.start(t, {
  'schema.cedarschema': SCHEMA,
  'mcp.cedar': POLICIES,
  'roles.yaml': MANDATE_POLICY['roles.yaml'],
  'mandates.yaml': MANDATE_POLICY['mandates.yaml'],
});
const upstream = await new TestMcpServer().listen();
t.teardown(() => upstream.close());
const mcp = ['ops', 'closed'].map((name) => ({ name, url: upstream.url, keyFile: 'key' }));
const config = { mcp, publicUrl: GATEWAY_URL, sessionKeyFile: 'key' };
const gateway = await site.gateway(t, { config, limits: { bodyBytes: 500_000 } });
const second = await site.gateway(t, { config, limits: { recheckMs: 100, sweepMs: 50 } });

async function connect(t: Test, credential: string, { url } = gateway, more = {}) {
  const headers = { authorization: `Bearer ${credential}`, 'x-copy': credential, ...more };
  const transport = new StreamableHTTPClientTransport(new URL(`${url}/mcp/ops`), {
    requestInit: { headers },
  });
  const client = new Client({ name: 'test', version: '1' });
  await client.connect(transport as never);
  t.teardown(() => client.close());
  const call = async (name: string, given = {}): Promise<string> => {
    const { content, isError } = await client.callTool({ name, arguments: given });
    return `${isError ? 'error: ' : ''}${(content as { text: string }[])[0]?.text}`;
  };
  /** Resolves at the first progress notification, with how the call will end. */
  const begin = (signal = new AbortController().signal) =>
    new Promise<{ ended: Promise<string> }>((resolve) => {
      const ended: Promise<string> = client
        .callTool({ name: 'wait' }, undefined, { signal, onprogress: () => resolve({ ended }) })
        .then(() => 'completed', String);
    });
  return { client, transport, call, begin };
}

function post(credential: string, body: object | string, headers = {}, through = gateway) {
  return through.call(credential, { path: '/mcp/ops', body, headers: { ...ACCEPT, ...headers } });
}

function toolCall(name: string, given: unknown = {}): object {
  return { jsonrpc: '2.0', id: 7, method: 'tools/call', params: { name, arguments: given } };
}

t.test('an agent lists and calls tools, and neither side sees the other’s secret', async (t) => {
  const token = await site.agentToken('planner', { audience: AUDIENCE });
  const { client, transport, call } = await connect(t, token);
  matches(t, await client.listTools(), { tools: [{ name: 'echo' }] });
  t.equal(await call('echo', { text: 'wörld' }), '{"text":"wörld"}');
  t.notMatch(await call('echo', { text: PROVIDER_KEY }), PROVIDER_KEY);
  await transport.terminateSession();
  const keys = new Set(upstream.requests.map(({ authorization }) => authorization));
  t.strictSame([...keys], [`Bearer ${PROVIDER_KEY}`]);
  t.notMatch(JSON.stringify([upstream.requests, gateway.logs]), token);
  t.notMatch(JSON.stringify(gateway.logs), 'wörld');
});

t.test('progress arrives while a tool runs, and cancellation reaches it', async (t) => {
  const { begin } = await connect(t, (await site.device()).credential);
  const controller = new AbortController();
  const { ended } = await begin(controller.signal);
  controller.abort('enough');
  matches(t, await ended, containing('enough'));
  await eventually(() => upstream.canceled === 1, WITHIN_MS);
});

t.test('a denial is a tool error, and the tool is not called', async (t) => {
  const { credential } = await site.device();
  const { call } = await connect(t, credential);
  const before = upstream.called.length;
  t.match(await call('drop'), /^error: Halos denied tool:call on Tool::"ops\/drop"/);
  t.match(await call('echo', { force: true }), /^error: .*no-force/);
  t.equal(upstream.called.length, before);
  const closed = await gateway.call(credential, { path: '/mcp/closed', method: 'GET' });
  t.equal(closed.outcome, '403 policy_denied');
});

t.test('an approval allows the identical call once, through any gateway', async (t) => {
  const { credential } = await site.device();
  const here = await connect(t, credential);
  const there = await connect(t, credential, second);
  const refOf = (text: string) => /^error: .*needs approval ([\w-]+)/.exec(text)?.[1];
  const given = { service: 'web', options: { replicas: 3 } };
  const ref = refOf(await here.call('deploy', given));
  t.equal(refOf(await there.call('deploy', given)), ref);
  matches(
    t,
    (await site.server.admin('GET', '/api/v1/approvals')).text,
    containing('"replicas":3'),
  );
  await site.server.admin('POST', `/api/v1/decisions/${ref}/approve`, { reason: 'fine' });
  t.ok(refOf(await there.call('deploy', { ...given, options: { replicas: 4 } })));
  t.equal(await there.call('deploy', given), JSON.stringify(given));
  t.ok(refOf(await here.call('deploy', given)));
  t.equal(upstream.called.filter((name) => name === 'deploy').length, 1);
  const named = await connect(t, credential, gateway, { 'x-halo-mandate': 'mdt_none' });
  matches(t, await named.call('deploy'), containing('mandate_unknown'));
});

t.test('a mandate allows calls until it is used up, and metrics count them', async (t) => {
  const { server } = site;
  const signer = await server.admin('GET', `/api/v1/mandate-signers/${publicKeyOf(KEYS.boss)}`);
  const scope = { sub: 'Agent::coder', actions: ['tool:call'], resources: ['Tool::ops/deploy'] };
  const claims = claimsOf(signer.json.audience, { ...scope, uses: 2 });
  const stored = await server.admin('POST', '/api/v1/mandates', { jws: await signed(claims) });
  t.equal(stored.status, 201, stored.text);
  const own = await site.gateway(t, { config });
  const token = await site.agentToken('coder', { audience: AUDIENCE });
  const { call } = await connect(t, token, own, { 'x-halo-mandate': claims.jti });
  t.strictSame([await call('deploy'), await call('deploy')], ['{}', '{}']);
  t.match(await call('deploy'), /^error: .*needs approval.*mandate_/);
  const counted = () => own.metric('halo_gateway_tool_calls_total', { server: 'ops' });
  await eventually(() => counted() === 3, WITHIN_MS, 'three tool calls');
  t.equal(own.metric('halo_gateway_tool_calls_total', { outcome: 'approval_pending' }), 1);
});

t.test('a session works only for its caller, on every gateway', async (t) => {
  const owner = await site.device();
  const other = await site.device();
  const id = (await connect(t, owner.credential)).transport.sessionId!;
  const send = async (credential: string, session: string) =>
    (await post(credential, toolCall('echo'), { 'mcp-session-id': session }, second)).outcome;
  t.equal(await send(owner.credential, id), '200');
  t.equal(await send(other.credential, id), '404 session_not_found');
  t.equal(await send(other.credential, id.split('.')[0]!), '404 session_not_found');
  for (const name of ['sessionId', 'session%5Fid', 'Mcp-Session-Id']) {
    const path = `/mcp/ops?${name}=${id.split('.')[0]}`;
    const sent = { path, body: toolCall('echo'), headers: ACCEPT };
    t.equal((await gateway.call(other.credential, sent)).outcome, '400 request_invalid', name);
  }
  const encoded = { 'mcp-session-id': id, 'mcp-name': `=?base64?${btoa('echo')}?=` };
  t.equal((await post(owner.credential, toolCall('echo'), encoded)).outcome, '200');
});

t.test('a trailing slash is accepted, and only a body has a content type', async (t) => {
  const { credential } = await site.device();
  const id = (await connect(t, credential)).transport.sessionId!;
  const headers = { ...ACCEPT, 'mcp-session-id': id };
  const sent = { path: '/mcp/ops/', body: toolCall('echo'), headers };
  t.equal((await gateway.call(credential, sent)).outcome, '200');
  const marked = { ...headers, 'x-marker': 'delete' };
  await gateway.call(credential, { path: '/mcp/ops', method: 'DELETE', headers: marked });
  const received = upstream.requests.filter((one) => one['x-marker'] === 'delete');
  t.strictSame(
    received.map((one) => one['content-type']),
    [undefined],
  );
});

t.test('shutdown closes listening streams first, and lets a tool call finish', async (t) => {
  const scripted = { ...config, mcp: [{ name: 'ops', url: `${site.provider.url}/mcp` }] };
  const through = await site.gateway(t, { config: scripted });
  const { credential } = await site.device();
  const begin = async (sent: object) => {
    const arriving = site.provider.next();
    const opening = open(through.url, credential, { path: '/mcp/ops', ...sent });
    const call = await arriving;
    call.send(': ping\n\n');
    return [call, await opening] as const;
  };
  const [, listening] = await begin({ method: 'GET' });
  const [tool, calling] = await begin({ body: toolCall('echo') });
  const stopping = through.inner.stop(WITHIN_MS);
  await listening.ended;
  tool.response.end('data: finished\n\n');
  matches(t, (await calling.ended).text, containing('finished'));
  await stopping;
});

t.test('a token for another audience is pointed to the resource metadata', async (t) => {
  const reply = await post(await site.agentToken('planner'), toolCall('echo'));
  const path = '/.well-known/oauth-protected-resource/mcp/ops';
  t.equal(reply.outcome, '401 credential_invalid');
  t.equal(reply.headers['www-authenticate'], `Bearer resource_metadata="${GATEWAY_URL}${path}"`);
  matches(t, (await gateway.call('', { path, method: 'GET' })).json, {
    resource: AUDIENCE,
    authorization_servers: [site.server.url],
  });
});

t.test('malformed and oversized messages reach no server', async (t) => {
  const { credential } = await site.device();
  const echo = toolCall('echo');
  const withParams = (text: string) =>
    `{"jsonrpc":"2.0","id":1,"method":"tools/call","params":${text}}`;
  const marked = { 'x-marker': 'malformed' };
  for (const body of [
    '',
    '{',
    [echo],
    { jsonrpc: '2.0' },
    toolCall(''),
    toolCall('echo', []),
    ...[{ jsonrpc: '1.0' }, { id: null }, { method: 'Tools/Call' }, { result: {} }].map((one) => ({
      ...echo,
      ...one,
    })),
    withParams('{"name":"drop","name":"echo"}'),
    withParams('{"name":"echo","Arguments":{"force":true}}'),
    withParams('{"name":"echo","arguments":{"a":{"b":1,"b":2}}}'),
    withParams('{"name":"deploy","arguments":{"a":9007199254740993}}'),
  ]) {
    const { outcome } = await post(credential, body, marked);
    t.equal(outcome, '400 request_invalid', JSON.stringify(body));
  }
  for (const [body, headers, outcome] of [
    [echo, { 'mcp-method': 'ping' }, '400 header_mismatch'],
    [echo, { 'mcp-name': 'drop' }, '400 header_mismatch'],
    [echo, { 'x-halo-mandate': 'a b' }, '400 request_invalid'],
    [echo, { mcp_session_id: 'a' }, '400 request_invalid'],
    [echo, { origin: 'https://other.example' }, '403 origin_denied'],
    [' '.repeat(600_000), {}, '413 body_too_large'],
  ] as const) {
    t.equal((await post(credential, body, { ...marked, ...headers })).outcome, outcome);
  }
  t.notMatch(JSON.stringify(upstream.requests), 'malformed');
});

t.test('failures of the server become errors, and a disconnect cancels its request', async (t) => {
  const { provider } = site;
  const scripted = { ...config, mcp: [{ name: 'ops', url: `${provider.url}/mcp/` }] };
  const through = await site.gateway(t, { config: scripted });
  const { credential } = await site.device();
  const start = async () => {
    const arriving = provider.next();
    const opening = open(through.url, credential, { path: '/mcp/ops', body: toolCall('echo') });
    return [await arriving, opening] as const;
  };
  for (const [status, outcome] of [
    [200, '200'],
    [401, '502 provider_key_refused'],
    [307, '502 provider_response_invalid'],
  ] as const) {
    const [call, opening] = await start();
    call.reply(status, {});
    t.strictSame([call.path, (await (await opening).ended).outcome], ['/mcp/', outcome]);
  }
  const [broken, cut] = await start();
  broken.send(': ping\n\n');
  await (await cut).received(1);
  broken.response.destroy();
  t.match((await (await cut).ended).text, /"id":7,"error".*provider_disconnected/);
  const [abandoned, leaving] = await start();
  abandoned.send(': ping\n\n');
  (await leaving).disconnect();
  await abandoned.closed;
});

t.test('a kill ends a running tool call, and no further one passes', async (t) => {
  const { user, credential } = await site.device();
  const { begin, call } = await connect(t, credential);
  const { ended } = await begin();
  await site.kill(t, 'user', user);
  const before = upstream.called.length;
  matches(t, await ended, containing('is killed'));
  await t.rejects(call('echo'), /killed/);
  t.equal(upstream.called.length, before);
});

t.test('a revocation ends a running tool call at the next recheck', async (t) => {
  const { id, credential } = await site.device();
  const { ended } = await (await connect(t, credential, second)).begin();
  await site.server.admin('POST', `/api/v1/devices/${id}/revoke`, { reason: 'lost' });
  matches(t, await ended, containing('rejected the credential'));
});

t.test('the official SDK finds the token endpoint', async (t) => {
  const metadata = await discoverAuthorizationServerMetadata(site.server.url);
  t.equal(metadata?.token_endpoint, `${PUBLIC_URL}/oauth/token`);
  const { json } = await site.server.call('GET', '/oauth/authorize?response_type=code');
  t.equal(json.error, 'unsupported_response_type');
});
