/** A user can always get back to a working connection, whatever their authorization server does. */
import { ToolListChangedNotificationSchema } from '@modelcontextprotocol/sdk/types.js';
import t from 'tap';
import { ConnectionSite, mcpClient, PAGE } from '../../fixtures/connections/site.js';
import { containing, matches } from '../../fixtures/match.js';

const world = await ConnectionSite.start(t);
const { site, upstream } = world;
const { authority } = upstream;
const gateway = await world.gateway(t, site.server);

t.test('while refreshes fail, a client starts, gets the link, and later the tools', async (t) => {
  const ann = await (await world.engineer('ann')).connect();
  const running = await mcpClient(t, gateway, ann.credential);
  await authority.dropAccessTokens();
  // Some servers report a dead refresh token without `invalid_grant`.
  authority.outage = 400;
  t.teardown(() => {
    authority.outage = undefined;
  });
  matches(t, await running.call(), containing(PAGE));
  await t.rejects(running.tools(), /renewal .* was rejected/, 'a running client keeps its tools');

  const { client, call, tools } = await mcpClient(t, gateway, ann.credential);
  const announced = new Promise((resolve) =>
    client.setNotificationHandler(ToolListChangedNotificationSchema, resolve),
  );
  t.strictSame(await tools(), ['halos_connect']);
  matches(t, await call('halos_connect'), containing(PAGE));
  authority.outage = undefined;
  await ann.connect();
  await announced;
  t.equal(await (await mcpClient(t, gateway, ann.credential)).call(), 'You are ann.');
});

t.test('a second attempt replaces a client that the issuer has deleted', async (t) => {
  const bob = await (await world.engineer('bob')).connect();
  await authority.deleteClient(String(authority.tokenRequests.at(-1)!['client_id']));
  t.notMatch(await bob.consent(), /code=/, 'the issuer shows an error, and Halos learns nothing');
  await bob.connect();
  t.equal(await (await mcpClient(t, gateway, bob.credential)).call(), 'You are bob.');
  const { registrations } = authority;
  for (let attempt = 0; attempt < 3; attempt += 1) await bob.consent();
  t.equal(authority.registrations, registrations, 'repeated attempts do not flood the issuer');
});

t.test('a client that the issuer has deleted costs its users one reconnect', async (t) => {
  const finn = await (await world.engineer('finn')).connect();
  const { call } = await mcpClient(t, gateway, finn.credential);
  await authority.deleteClient(String(authority.tokenRequests.at(-1)!['client_id']));
  await authority.dropAccessTokens();
  t.match(await call(), /was rejected: .* invalid_client.*select Connect again/);
  t.equal(await finn.status(), 'ended');
  await finn.connect();
  t.strictSame([await call(), await finn.status()], ['You are finn.', 'connected']);
});

t.test('tokens that arrive after a deprovisioning are revoked', async (t) => {
  const cleo = await world.engineer('cleo');
  const url = await cleo.consent();
  authority.beforeTokenResponse = async () => {
    await site.server.admin('POST', `/api/v1/users/${cleo.user}/deprovision`, { reason: 'left' });
  };
  t.equal(await cleo.finish(url), 'user_inactive');
  authority.beforeTokenResponse = undefined;
  t.notOk(await authority.hasGrant('cleo'));
});

t.test('an MCP server’s 403 does not look like a failed sign-in to a coding agent', async (t) => {
  const { credential } = await (await world.engineer('eve')).connect();
  upstream.intercept = (_request, response) => !!response.writeHead(403).end('Use SAML.');
  t.teardown(() => {
    upstream.intercept = undefined;
  });
  const body = { jsonrpc: '2.0', id: 1, method: 'tools/call', params: { name: 'whoami' } };
  const callAs = (agent: string) =>
    gateway.call(credential, { path: '/mcp/ops', body, headers: { 'user-agent': agent } });
  matches(t, await callAs('claude-code/2.1.0'), { status: 424, text: 'Use SAML.' });
  matches(t, await callAs('another-client'), { status: 403, text: 'Use SAML.' });
});

t.test('a refresh does not undo a disconnect', async (t) => {
  const dave = await (await world.engineer('dave')).connect();
  const { revision } = (await world.askAsGateway(dave.credential)).connection.token;
  authority.beforeTokenResponse = async () => void (await dave.disconnect());
  const { connection } = await world.askAsGateway(dave.credential, { rejected: revision });
  authority.beforeTokenResponse = undefined;
  t.strictSame([connection, await dave.status()], [{ status: 'none', page: PAGE }, 'none']);
});
