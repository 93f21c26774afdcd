/** `requirePosture`, for models, MCP servers and tunnels. All upstreams are on loopback. */
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import t from 'tap';
import { streamOf } from '../../fixtures/gateway/client.js';
import { TestMcpServer } from '../../fixtures/gateway/mcp-server.js';
import { GATEWAY_URL, GatewaySite, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { openTunnel } from '../../fixtures/gateway/tunnel.js';
import { containing, matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

const site = await GatewaySite.start(t, {
  'schema.cedarschema': `entity User; entity Agent; entity Host; entity Mcp_Server;
action egress appliesTo { principal: [User, Agent], resource: [Host] };
action "mcp:use" appliesTo { principal: [User, Agent], resource: [Mcp_Server] };`,
  'all.cedar': `@id("hosts") permit (principal, action, resource is Host);
@id("servers") permit (principal, action, resource is Mcp_Server);`,
  'halos.yaml': 'principals: [{type: Agent, id: assistant, owner: {user: owner}}]',
  'posture.yaml':
    'require: [{fact: encrypted, op: eq, value: true, hint: Activez le chiffrement 🔒}]',
});
const tools = await new TestMcpServer().listen();
const echo = createServer((socket) => socket.on('error', () => undefined).pipe(socket));
await once(echo.listen(0, '127.0.0.1'), 'listening');
t.teardown(() => Promise.all([tools.close(), echo.close()]));
const config = {
  requirePosture: true,
  mcp: [{ name: 'ops', url: tools.url }],
  publicUrl: GATEWAY_URL,
  egress: { privateNetworks: ['127.0.0.1'] },
};
const gateway = await site.gateway(t, { config, limits: { recheckMs: 100, sweepMs: 50 } });
const proxyUrl = await gateway.inner.egress.listen({ host: '127.0.0.1', port: 0 });

const clientInfo = { name: 'test', version: '1' };
const params = { protocolVersion: '2025-06-18', capabilities: {}, clientInfo };
const INITIALIZE = {
  path: '/mcp/ops',
  headers: { accept: 'application/json, text/event-stream', 'content-type': 'application/json' },
  body: { jsonrpc: '2.0', id: 1, method: 'initialize', params },
};

function tunnel(credential: string) {
  const { port } = echo.address() as AddressInfo;
  return openTunnel(proxyUrl, `127.0.0.1:${port}`, `Bearer ${credential}`);
}

/** The distinct outcomes of a model call, an MCP request and a tunnel. */
async function outcomes(credential: string): Promise<string> {
  const opened = await tunnel(credential);
  opened.socket.destroy();
  const all = [opened, await gateway.call(credential), await gateway.call(credential, INITIALIZE)];
  return [...new Set(all.map(({ outcome }) => outcome))].join();
}

async function report(token: string, encrypted: boolean): Promise<void> {
  const body = { kind: 'device', at: new Date().toISOString(), data: { encrypted } };
  const { status, text } = await site.server.call('POST', '/api/v1/fleet/reports', { token, body });
  if (status !== 200) throw new Error(text);
}

t.test('a device is blocked with its hints until it reports the fix', async (t) => {
  const { id, credential } = await site.device();
  t.equal(await outcomes(credential), '403 posture_unknown');
  t.match((await gateway.call(credential)).json.error.message, /never reported.*halod run/);
  await report(credential, false);
  t.equal(await outcomes(credential), '403 posture_noncompliant');
  t.strictSame(tools.requests, []);
  const start = `Device ${id} is not compliant. encrypted is false but must be true. Activez le`;
  for (const sent of [undefined, INITIALIZE]) {
    const { json, headers } = await gateway.call(credential, sent);
    matches(t, json.error.message, containing(`${start} chiffrement 🔒.`));
    t.equal(headers['x-halo-posture'], `${start} chiffrement ?.`);
  }
  await report(credential, true);
  t.equal(await outcomes(credential), '200');
});

t.test('an agent has the posture of its root device, and a workload has none', async (t) => {
  const root = await site.device('owner');
  const other = await site.device('owner');
  await report(root.credential, false);
  await report(other.credential, true);
  const token = await site.personalToken(root.credential, [
    'halo:gateway',
    'halo:egress',
    `${GATEWAY_URL}/mcp/ops`,
  ]);
  t.equal(await outcomes(token), '403 posture_noncompliant');
  await report(root.credential, true);
  await report(other.credential, false);
  t.equal(await outcomes(token), '200');
  const { outcome, json } = await gateway.call(await site.agentToken('planner'));
  matches(t, [outcome, json.error.message], ['403 posture_unknown', /workload/]);
});

t.test('running streams and tunnels end when the device stops being compliant', async (t) => {
  const { credential } = await site.device();
  await report(credential, true);
  const [stream] = await gateway.begin(credential, streamOf('chat'));
  const opened = await tunnel(credential);
  t.equal(opened.outcome, '200');
  opened.socket.resume();
  await report(credential, false);
  t.equal((await stream.ended).outcome, '200 posture_noncompliant');
  await opened.closed;
});

t.test('no outage setting admits a device whose posture cannot be checked', async (t) => {
  const [proxy, url] = await site.proxy(t);
  const onOutage = { credentials: '15m', budgets: 'allow' };
  const settings = { config: { ...config, onOutage }, serverUrls: [url], isPatient: true };
  const cutOff = await site.gateway(t, settings);
  t.teardown(() => proxy.heal());
  const { credential } = await site.device();
  await report(credential, true);
  t.equal((await cutOff.call(credential)).outcome, '200');
  proxy.refuse();
  t.equal((await cutOff.call(credential)).outcome, '503 control_plane_unavailable');
  await eventually(() => !cutOff.inner.admission.outage.isUp, WITHIN_MS);
  t.match((await cutOff.call(credential)).json.error.message, /unavailable for the posture check/);
});
