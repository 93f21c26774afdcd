/**
 * Users at one MCP server, through two gateways and two replicas. The tests share the site, and the
 * last one searches everything that they have written for tokens.
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { ToolListChangedNotificationSchema } from '@modelcontextprotocol/sdk/types.js';
import t from 'tap';
import { PUBLIC_URL } from '../../fixtures/agents/site.js';
import { CONFIGURED_CLIENT } from '../../fixtures/connections/authorization-server.js';
import { ACCOUNT_URI } from '../../fixtures/connections/protected-server.js';
import { AUDIENCE, ConnectionSite, mcpClient, PAGE } from '../../fixtures/connections/site.js';
import { PROVIDER_KEY, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { Browser } from '../../fixtures/http/browser.js';
import { containing, matches } from '../../fixtures/match.js';
import { allChained } from '../../fixtures/programs/halo-cluster.js';
import { eventually, pause } from '../../fixtures/programs/halo-server.js';

const world = await ConnectionSite.start(t, 2);
const { site, upstream } = world;
const { authority } = upstream;
const { server } = site;
const east = await world.gateway(t, server);
const west = await world.gateway(t, site.servers[1]!);
const gateways = [east, west];
const ann = await (await world.engineer('ann')).connect();
const bob = await (await world.engineer('bob')).connect();

const outcomeOf = (promise: Promise<unknown>) => promise.then(() => 'succeeded', String);
const stored = async (): Promise<string> =>
  JSON.stringify(await site.cluster!.database.sql('SELECT kind, body FROM halo_documents'));

async function auditLog(): Promise<string> {
  await allChained(site.cluster!);
  return (await server.admin('GET', '/api/v1/audit/export')).text;
}

t.test('each user only ever appears as themselves, in tools, prompts and resources', async (t) => {
  const sessions = [ann, bob].flatMap((engineer) =>
    gateways.map(async (gateway) => {
      const { client, call } = await mcpClient(t, gateway, engineer.credential);
      const texts = await Promise.all([
        ...Array.from({ length: 5 }, () => call()),
        client.getPrompt({ name: 'greeting' }).then((one: any) => one.messages[0].content.text),
        client.readResource({ uri: ACCOUNT_URI }).then((one: any) => one.contents[0].text),
      ]);
      t.strictSame([...new Set(texts)], [`You are ${engineer.account}.`]);
    }),
  );
  await Promise.all(sessions);
  t.equal(authority.registrations, 1, 'users without a role connect, and share one client');
  const exchange = { grant_type: 'authorization_code', code_verifier: String };
  matches(t, authority.tokenRequests[0], { ...exchange, resource: upstream.url });
});

t.test('before connecting, a client starts and gets the link, and later the tools', async (t) => {
  const cleo = await world.engineer('cleo');
  const before = upstream.requests.length;
  const { client, call, tools } = await mcpClient(t, east, cleo.credential);
  t.strictSame(await tools(), ['halos_connect'], 'the list is not empty');
  matches(t, await call('halos_connect'), containing(`open ${PAGE} and select Connect`));
  t.match(await call(), /^error: The user has not connected their ops account/);
  matches(t, await outcomeOf(client.listPrompts()), containing(PAGE));
  matches(t, await outcomeOf(client.listResources()), containing(PAGE));
  t.equal(upstream.requests.length, before, 'no other user’s token stands in');

  const announced = new Promise((resolve) =>
    client.setNotificationHandler(ToolListChangedNotificationSchema, resolve),
  );
  await cleo.connect();
  await announced;
  t.match(
    await outcomeOf(tools()),
    /session_not_found/,
    'the client is told to start a new session',
  );
  t.equal(await (await mcpClient(t, east, cleo.credential)).call(), 'You are cleo.');
});

t.test('only the session that began a connection can complete it, and only once', async (t) => {
  const dave = await world.engineer('dave');
  const eve = await world.engineer('eve');
  await eve.consent();
  const url = await dave.consent();
  const anonymous = new Browser({ [PUBLIC_URL]: () => server.url });
  t.equal((await anonymous.open(url)).status, 401);
  t.equal(await eve.finish(url), 'connection_attempt_invalid');
  t.equal(await (await world.engineer('dave')).finish(url), 'connection_attempt_invalid');
  t.strictSame([await dave.status(), await eve.status()], ['none', 'none']);
  t.equal(await dave.finish(url), 'connected');
  t.equal(await dave.finish(url), 'connection_attempt_invalid');

  const begin = `${PUBLIC_URL}/api/v1/me/connections/ops`;
  const foreign = { method: 'POST', headers: { 'sec-fetch-site': 'cross-site' } };
  t.equal((await eve.browser.open(begin, foreign)).status, 403);
  const byDevice = await server.call('POST', new URL(begin).pathname, { token: eve.credential });
  t.equal(byDevice.status, 401);
  t.equal((await eve.api('DELETE', `/users/${dave.user}/connections/ops`)).status, 403);
});

t.test('a response from another issuer, or without one, is not exchanged', async (t) => {
  const finn = await world.engineer('finn');
  const before = authority.tokenRequests.length;
  for (const iss of ['&iss=https://other.example', '']) {
    const url = (await finn.consent()).replace(/&iss=[^&]*/, iss);
    t.equal(await finn.finish(url), 'connection_failed');
  }
  t.equal(authority.tokenRequests.length, before);
  const { url } = (await finn.api('POST', '/me/connections/ops')).json;
  matches(t, await finn.browser.open(url), { status: 403, text: /was declined/ });
});

t.test('50 parallel calls across an expiry refresh once, and lose no connection', async (t) => {
  const engineer = await (await world.engineer('gus')).connect();
  const sessions = await Promise.all(
    [...gateways, ...gateways].map((gateway) => mcpClient(t, gateway, engineer.credential)),
  );
  const before = authority.refreshes;
  authority.ttlSeconds = 2;
  await engineer.connect();
  authority.ttlSeconds = 3_600;
  await pause(2_000);
  // Slow enough that both replicas find the token expired.
  authority.beforeTokenResponse = () => pause(500);
  const texts = await Promise.all(Array.from({ length: 50 }, (_, at) => sessions[at % 4]!.call()));
  authority.beforeTokenResponse = undefined;
  t.strictSame([...new Set(texts)], ['You are gus.']);
  t.equal(authority.refreshes - before, 1);
  matches(t, authority.tokenRequests.at(-1), {
    grant_type: 'refresh_token',
    client_id: authority.tokenRequests[0]!['client_id'],
    resource: upstream.url,
    status: 200,
  });
  t.equal(upstream.called.filter((one) => one === 'whoami gus').length, 50);
  t.ok(await authority.hasGrant('gus'));
});

t.test('an outage of the authorization server disconnects no one', async (t) => {
  const hana = await (await world.engineer('hana')).connect();
  const { call } = await mcpClient(t, west, hana.credential);
  await authority.dropAccessTokens();
  authority.outage = 503;
  t.match(await call(), /^error: The user is still connected to ops.* status 503/);
  t.equal(await hana.status(), 'connected');
  authority.outage = undefined;
  await eventually(async () => (await call()) === 'You are hana.', WITHIN_MS, 'the recovery');
});

t.test('a 401 renews the token, and repeats anything but a tool call', async (t) => {
  const ivy = await (await world.engineer('ivy')).connect();
  await authority.dropAccessTokens();
  t.equal(await (await mcpClient(t, east, ivy.credential)).call(), 'You are ivy.');

  const jon = await (await world.engineer('jon')).connect();
  const { call } = await mcpClient(t, east, jon.credential);
  let posts = 0;
  upstream.intercept = (request, response) => {
    if (request.method !== 'POST') return false;
    posts += 1;
    response.writeHead(401).end();
    return true;
  };
  t.teardown(() => {
    upstream.intercept = undefined;
  });
  t.match(await call(), /^error: ops rejected the user’s token.*not repeated/);
  t.equal(posts, 1);
  const refreshes = authority.refreshes;
  t.match(await call(), /^error: ops does not accept the user’s token.*select Connect/);
  t.equal(authority.refreshes, refreshes, 'a new token is not replaced again');
  const started = await mcpClient(t, east, jon.credential);
  t.strictSame(await started.tools(), ['halos_connect'], 'a client still starts');
  upstream.intercept = (_request, response) => {
    const challenge = 'Bearer error="insufficient_scope", scope="admin"';
    return !!response.writeHead(403, { 'www-authenticate': challenge }).end();
  };
  t.match(await call(), /^error: The user’s connection lacks the scope "admin"/);
  upstream.intercept = undefined;
  t.equal(await call(), 'You are jon.');
});

t.test('a rejected grant ends the connection, and one reconnect restores it', async (t) => {
  const kim = await (await world.engineer('kim')).connect();
  const { call } = await mcpClient(t, east, kim.credential);
  await authority.endGrant('kim');
  t.match(await call(), /^error: The user’s connection to ops has ended.*select Connect/);
  t.equal(await kim.status(), 'ended');
  t.strictSame(await (await mcpClient(t, west, kim.credential)).tools(), ['halos_connect']);
  await kim.connect();
  t.equal(await call(), 'You are kim.');
});

t.test('policies, approvals, kills and the activity log apply', async (t) => {
  const lee = await (await world.engineer('lee')).connect();
  const { call, tools } = await mcpClient(t, east, lee.credential);
  t.notOk((await tools()).includes('drop'));
  t.match(await call('drop'), /^error: Halos denied tool:call/);
  const ref = /needs approval ([\w-]+)/.exec(await call('deploy'))?.[1];
  await server.admin('POST', `/api/v1/decisions/${ref}/approve`, { reason: 'fine' });
  await lee.disconnect();
  t.match(await call('deploy'), /^error: The user has not connected/);
  await lee.connect();
  t.equal(await call('deploy'), 'You are lee.', 'the link did not use up the approval');
  await site.kill(t, 'mcp-server', 'ops');
  t.match(await outcomeOf(call()), /kill/);
  t.equal((await world.askAsGateway(lee.credential)).connection, undefined);
  t.strictSame(
    upstream.called.filter((one) => one.endsWith(' lee')),
    ['deploy lee'],
  );
  const isLogged = async () => {
    const { text } = await server.admin('GET', `/api/v1/calls?user=${lee.user}`);
    return ['policy_denied', 'connection_required', '"ok"'].every((one) => text.includes(one));
  };
  await eventually(isLogged, WITHIN_MS, 'the activity');
});

t.test('an agent needs a user, the audience and mcp:use', async (t) => {
  const planner = await site.agentToken('planner', { audience: AUDIENCE });
  t.match(await outcomeOf(mcpClient(t, east, planner)), /acts for no user.*user_required/);
  const audiences = [AUDIENCE, 'halo:gateway'];
  const entries = ['assistant', 'outsider'].map((agent) => ({ agent, scope: [], audiences }));
  const personal = entries.map((entry) => ({ ...entry, everyone: true }));
  await world.writePolicy('workloads.yaml', { personal });
  const assistant = await site.personalToken(bob.credential, [AUDIENCE]);
  t.equal(await (await mcpClient(t, west, assistant)).call(), 'You are bob.');

  const forModels = await site.personalToken(bob.credential, ['halo:gateway']);
  t.equal((await world.askAsGateway(forModels)).code, 'audience_mismatch');
  const relabeled = await world.askAsGateway(forModels, { audience: 'halo:gateway' });
  t.equal(relabeled.code, 'validation_failed');
  const sent = { token: bob.credential, body: { agent: 'outsider', audiences: [AUDIENCE] } };
  const outsider = (await server.call('POST', '/api/v1/agent-credentials', sent)).json.access_token;
  const body = { jsonrpc: '2.0', id: 1, method: 'tools/call', params: { name: 'whoami' } };
  t.match((await east.call(outsider, { path: '/mcp/ops', body })).text, /denied mcp:use/);
});

t.test('a gateway gets only an access token, and only with a live credential', async (t) => {
  const mia = await (await world.engineer('mia')).connect();
  const [accessToken, refreshToken] = authority.tokens.slice(-2);
  const granted = await world.askAsGateway(mia.credential);
  matches(t, granted.connection.token, { url: upstream.url, accessToken });
  t.notOk(JSON.stringify(granted).includes(refreshToken!));
  const polled = await world.askAsGateway(mia.credential, { statusOnly: true });
  t.strictSame(polled.connection, { status: 'connected', page: PAGE });
  const barred = await (await world.engineer('barred')).connect();
  await server.admin('POST', `/api/v1/devices/${granted.caller.device}/revoke`, { reason: 'lost' });
  for (const credential of [await site.gatewayToken(), mia.credential, barred.credential]) {
    const { admitted, connection } = await world.askAsGateway(credential);
    t.strictSame([admitted, connection], [false, undefined]);
  }
  const body = { id: '1', credential: ann.credential, audience: AUDIENCE, clientAddress: '::1' };
  const sent = { token: ann.credential, body: { ...body, server: 'ops' } };
  t.equal((await server.call('POST', '/api/v1/admissions/connection', sent)).status, 401);
});

t.test('a gateway that is revoked during a refresh gets no token', async (t) => {
  const { credential } = await (await world.engineer('pia')).connect();
  const { revision } = (await world.askAsGateway(credential)).connection.token;
  const { id, token } = await server.createGateway('lost');
  authority.beforeTokenResponse = async () => {
    await server.admin('DELETE', `/api/v1/gateways/${id}`);
  };
  const request = { id: '1', credential, audience: AUDIENCE, clientAddress: '::1', server: 'ops' };
  const sent = { token, body: { ...request, rejected: revision } };
  const ask = async () => (await server.call('POST', '/api/v1/admissions/connection', sent)).status;
  t.equal(await ask(), 401);
  authority.beforeTokenResponse = undefined;
  t.equal(await ask(), 401);
});

t.test('an API key acts as its user', async (t) => {
  const wanted = { user: ann.user, name: 'cursor', audiences: [AUDIENCE] };
  const { key } = (await server.admin('POST', '/api/v1/api-keys', wanted)).json;
  t.equal(await (await mcpClient(t, west, key)).call(), 'You are ann.');
});

t.test('the gateway’s metadata names neither the upstream nor its issuer', async (t) => {
  const path = '/.well-known/oauth-protected-resource/mcp/ops';
  const { json } = await east.call('', { method: 'GET', path });
  matches(t, json, { resource: AUDIENCE, authorization_servers: [server.url] });
  const { headers } = await east.call('', { method: 'GET', path: '/mcp/ops' });
  matches(t, headers['www-authenticate'], containing('https://gateway.example/.well-known'));
});

t.test('disconnecting and deprovisioning delete and revoke the tokens', async (t) => {
  const ned = await (await world.engineer('ned')).connect();
  const ola = await (await world.engineer('ola')).connect();
  const hasTokens = async (user: string) => (await stored()).includes(user);
  t.strictSame([await hasTokens(ned.user), await hasTokens(ola.user)], [true, true]);
  t.strictSame((await ned.disconnect()).json, { revoked: true });
  t.strictSame([await hasTokens(ned.user), await authority.hasGrant('ned')], [false, false]);

  await server.admin('POST', `/api/v1/users/${ola.user}/deprovision`, { reason: 'left' });
  await server.admin('POST', `/api/v1/users/${ola.user}/reinstate`, { reason: 'returned' });
  t.equal(await (await world.engineer('ola')).status(), 'none');
  await eventually(async () => !(await authority.hasGrant('ola')), WITHIN_MS, 'the revocation');
  t.notOk(await hasTokens(ola.user));
  const events = (await auditLog()).split('\n').filter((line) => line.includes('"connection.'));
  const about = (user: string) => events.filter((line) => line.includes(user));
  matches(t, about(ned.user), [/connection\.created/, /"cause":"disconnected"/]);
  matches(t, about(ola.user), [/connection\.created/, /"cause":"deprovisioned"/]);
});

t.test(
  'a configured client connects and refreshes, and a changed URL needs that again',
  async (t) => {
    const client = {
      id: CONFIGURED_CLIENT.id,
      issuer: authority.issuer,
      secretFile: 'manual.secret',
    };
    const manual = upstream.declared('manual', { client });
    const moved = upstream.declared('ops', { url: `${upstream.url}/v2` });
    await world.writePolicy('connections.yaml', { servers: [moved, manual] });
    const before = upstream.requests.length;
    t.strictSame(await (await mcpClient(t, east, bob.credential)).tools(), ['halos_connect']);
    t.equal(await bob.status(), 'ended');
    t.equal(upstream.requests.slice(before).filter((one) => one.authorization).length, 0);

    const { registrations } = authority;
    await bob.connect('manual');
    await authority.dropAccessTokens();
    t.equal(await (await mcpClient(t, east, bob.credential, 'manual')).call(), 'You are bob.');
    t.equal(authority.registrations, registrations);
    await world.writePolicy('connections.yaml', { servers: [upstream.declared('ops')] });
    t.equal(await bob.status('manual'), 'retired');
    t.match(await outcomeOf(mcpClient(t, east, bob.credential, 'manual')), /does not declare it/);
    t.strictSame((await bob.disconnect('manual')).json, { revoked: true });
  },
);

t.test('a gateway uses the declared proxy', async (t) => {
  const { host, port } = new URL(upstream.url);
  const targets: unknown[] = [];
  const proxy = createServer().on('connect', ({ url }, socket) => {
    targets.push(url);
    const onward = connect(Number(port), '127.0.0.1');
    for (const one of [socket, onward]) {
      one.on('error', () => undefined);
      t.teardown(() => one.destroy());
    }
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    socket.pipe(onward).pipe(socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void proxy.close());
  const { credential } = await (await world.engineer('quin')).connect();
  const proxied = { proxy: `http://127.0.0.1:${(proxy.address() as AddressInfo).port}` };
  await world.writePolicy('connections.yaml', { servers: [upstream.declared('ops', proxied)] });
  t.equal(await (await mcpClient(t, east, credential)).call(), 'You are quin.');
  t.strictSame([...new Set(targets)], [host]);
  await world.writePolicy('connections.yaml', { servers: [upstream.declared('ops')] });
});

t.test('no token leaves the servers, and no Halos credential goes upstream', async (t) => {
  // Earlier tests have dropped the others' tokens, which Halos renews only once in a while.
  const pia = await (await world.engineer('pia')).connect();
  const leaked = await (await mcpClient(t, east, pia.credential)).call('leak');
  t.match(leaked, /^Token: \*+$/);
  const written = [
    ...site.servers.map(({ output }) => output),
    JSON.stringify(gateways.map(({ logs }) => logs)),
    await auditLog(),
    (await server.admin('GET', '/api/v1/calls')).text,
    (await ann.api('GET', '/me/connections')).text,
    await stored(),
  ].join();
  const codes = authority.tokenRequests.flatMap((one) => [one['code'], one['code_verifier']]);
  const secrets = [...authority.tokens, ...codes.filter(Boolean), CONFIGURED_CLIENT.secret];
  t.ok(authority.tokens.length > 30);
  t.strictSame(
    secrets.filter((one) => written.includes(String(one))),
    [],
  );
  const received = JSON.stringify([upstream.requests, authority.tokenRequests]);
  t.notMatch(received, /halo_(device|key|gateway|session)_|eyJ\w+\./);
  t.notOk(received.includes(PROVIDER_KEY));
});
