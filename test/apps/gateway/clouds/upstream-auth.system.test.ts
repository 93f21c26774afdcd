/** Corporate proxies, and the ways in which the gateway authenticates to an MCP server. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect } from 'node:net';
import { join } from 'node:path';
import { createLocalJWKSet, jwtVerify } from 'jose';
import t from 'tap';
import { CLIENT_SECRET, MockCloud } from '#test/fixtures/gateway/mock-cloud.js';
import {
  GATEWAY_URL,
  GatewaySite,
  MODELS,
  PROGRAM,
  writeGatewayFiles,
} from '#test/fixtures/gateway/site.js';
import type { ProviderCall } from '#test/fixtures/gateway/stand-in.js';
import { selfSigned } from '#test/fixtures/http/certificate.js';
import { matches } from '#test/fixtures/match.js';
import { run } from '#test/fixtures/programs/child.js';

const site = await GatewaySite.start(t, {
  'schema.cedarschema': `entity User; entity Agent; entity Mcp_Server;
    action "mcp:use" appliesTo { principal: [User, Agent], resource: [Mcp_Server] };`,
  'mcp.cedar': '@id("use") permit (principal, action, resource == Mcp_Server::"ops");',
});
const { provider } = site;
const { user, credential } = await site.device();
const PING = { path: '/mcp/ops', body: { jsonrpc: '2.0', id: 1, method: 'ping' } };
const MCP_URL = `${provider.url}/mcp`;
const echo = (call: ProviderCall) => call.reply(200, { id: 1, result: call.headers });
provider.onCall = (call) => (call.path === '/mcp' ? echo(call) : call.finish());

function file(name: string, text: string): string {
  writeFileSync(join(site.directory, name), text, { mode: 0o600 });
  return join(site.directory, name);
}

function withServer(server: object) {
  return { config: { mcp: [{ name: 'ops', url: MCP_URL, ...server }], publicUrl: GATEWAY_URL } };
}

const basic = (pair: string): string => `Basic ${Buffer.from(pair).toString('base64')}`;
const tunnels: string[] = [];
const proxy = createServer().on('connect', (request, socket) => {
  socket.on('error', () => undefined);
  if (request.headers['proxy-authorization'] !== basic('me:proxy password')) {
    socket.end('HTTP/1.1 407 No\r\n\r\n');
    return;
  }
  tunnels.push(request.url!);
  const onward = connect(Number(request.url!.split(':')[1]), '127.0.0.1', () => {
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    onward.pipe(socket).pipe(onward);
  }).on('error', () => socket.destroy());
});
await once(proxy.listen(0, '127.0.0.1'), 'listening');
t.teardown(() => void proxy.close());
const PROXY = {
  proxy: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`,
  proxyKeyFile: file('proxy', 'me:proxy password\r\n'),
};

t.test('providers and MCP servers are reached through their proxy', async (t) => {
  const direct = { name: 'openai', dialect: 'openai', url: `${provider.url}/v1` };
  const gatewayWith = (settings: object) => {
    const providers = [{ ...direct, ...settings }];
    const config = { ...withServer(settings).config, providers, models: [MODELS[0]] };
    return site.gateway(t, { config });
  };
  const gateway = await gatewayWith(PROXY);
  t.equal((await gateway.call(credential)).outcome, '200');
  t.equal((await gateway.call(credential, PING)).outcome, '200');
  t.strictSame(tunnels.splice(0), Array(2).fill(new URL(provider.url).host));
  t.equal(provider.last.headers['proxy-authorization'], undefined);
  const keyless = await gatewayWith({ proxy: PROXY.proxy });
  for (const denied of [await keyless.call(credential), await keyless.call(credential, PING)]) {
    matches(t, [denied.outcome, denied.text], ['502 provider_unreachable', /PROXY_407/]);
  }
});

t.test('TLS is verified through the proxy, which token requests use too', async (t) => {
  const { certificate: cert, key } = selfSigned('localhost');
  const server = createTlsServer({ cert, key }, (request, response) =>
    response.writeHead(200, { connection: 'close' }).end(`{"access_token":"for${request.url}"}`),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close());
  const host = `localhost:${(server.address() as AddressInfo).port}`;
  const oauth = { tokenUrl: `https://${host}/token`, clientId: 'halos', clientSecretFile: 'key' };
  const { config } = withServer({ ...PROXY, url: `https://${host}/mcp`, oauth });
  const directory = writeGatewayFiles(site.directory, '', { ...config, providers: [], models: [] });
  const args = [PROGRAM, 'check', '--connect', '--config-file', join(directory, 'gateway.yaml')];
  const check = async (env: NodeJS.ProcessEnv) => (await run(process.execPath, args, { env })).out;
  t.match(await check({ NODE_EXTRA_CA_CERTS: file('ca.pem', cert) }), /ok +ops: /);
  t.strictSame(tunnels, [host, host]);
  t.match(await check({}), /failed +ops: .*SELF_SIGNED_CERT/);
});

t.test('fixed headers replace the client’s, and only secret ones are masked', async (t) => {
  const gateway = await site.gateway(
    t,
    withServer({
      basic: { user: 'halos', passwordFile: file('password', `\ufeff${CLIENT_SECRET}\r\n`) },
      headers: { 'X-Toolsets': 'pull_requests', 'X-Readonly': true },
      headerFiles: {
        'X-Key': file('one', 'Token first-secret\n'),
        'X-App': file('two', 'other-secret'),
      },
    }),
  );
  const reply = await gateway.call(credential, {
    ...PING,
    headers: { 'x-key': 'mine', 'x-readonly': 'false' },
  });
  const { authorization, 'x-key': key, 'x-app': app } = provider.last.headers;
  const expected = [basic(`halos:${CLIENT_SECRET}`), 'Token first-secret', 'other-secret'];
  t.strictSame([authorization, key, app], expected);
  matches(t, reply.json.result, {
    authorization: /^Basic \*+$/,
    'x-key': /^\*+$/,
    'x-toolsets': 'pull_requests',
    'x-readonly': 'true',
    'x-app': /^\*+$/,
  });
});

t.test('an OAuth token is shared, hidden, and replaced after a rejection', async (t) => {
  const cloud = await MockCloud.start();
  t.teardown(() => cloud.close());
  cloud.onAuthorized = echo;
  const clientSecretFile = file('secret', CLIENT_SECRET);
  const oauth = { tokenUrl: `${cloud.url}/oauth`, clientId: 'id', clientSecretFile, scope: 'a b' };
  const settings = withServer({ url: `${cloud.url}/mcp`, oauth });
  const gateway = await site.gateway(t, settings);
  const replies = await Promise.all([1, 2, 3].map(() => gateway.call(credential, PING)));
  for (const { json } of replies) t.match(json.result.authorization, /^Bearer \*+$/);
  t.strictSame(
    cloud.tokenCalls.map(({ headers, body }) => [headers.authorization, String(body)]),
    [[basic(`id:${encodeURIComponent(CLIENT_SECRET)}`), 'grant_type=client_credentials&scope=a+b']],
  );

  cloud.expireAll();
  cloud.onTokenCall = (call) =>
    new URLSearchParams(String(call.body)).get('client_secret') === CLIENT_SECRET
      ? cloud.issue(call)
      : call.reply(401, {});
  t.equal((await gateway.call(credential, PING)).status, 502);
  t.equal((await gateway.call(credential, PING)).status, 200, 'with the secret in the body');

  cloud.onTokenCall = (call) => call.reply(401, { error: 'invalid_client' });
  const { text } = await (await site.gateway(t, settings)).call(credential, PING);
  t.match(text, /^(?=.*provider_key_refused).*Cannot obtain an OAuth token \(invalid_client\)/);
});

t.test('the caller arrives as a JWT that only that server can use', async (t) => {
  const gateway = await site.gateway(t, withServer({ callerToken: true }));
  const keys = createLocalJWKSet((await site.server.call('GET', '/.well-known/jwks.json')).json);
  const forged = { ...PING, headers: { 'X-Halo-Caller': 'forged' } };
  const claimsFor = async (presented: string) => {
    const reply = await gateway.call(presented, forged);
    t.match(reply.json.result['x-halo-caller'], /^\*+$/, 'the client never sees it');
    const token = String(provider.last.headers['x-halo-caller']);
    const { payload } = await jwtVerify(token, keys, { audience: MCP_URL, typ: 'halo-caller+jwt' });
    t.equal(payload.exp! - payload.iat!, 60);
    t.equal((await gateway.call(token, PING)).status, 401);
    t.equal((await site.server.call('GET', '/api/v1/me', { token })).status, 401);
    return payload;
  };
  matches(t, await claimsFor(credential), { sub: `user:${user}`, user, teams: [] });
  const agent = await site.agentToken('planner', { audience: `${GATEWAY_URL}/mcp/ops` });
  matches(t, await claimsFor(agent), {
    sub: 'agent:planner',
    agent: 'planner',
    chain: ['planner'],
  });

  await (await site.gateway(t, withServer({}))).call(credential, forged);
  t.equal(provider.last.headers['x-halo-caller'], undefined);
});
