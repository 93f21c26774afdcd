/** Discovery against the metadata that servers really publish, and the rules for its addresses. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { discover } from '#actors/connections/oauth/discovery.js';
import type { DeclaredServer } from '#actors/connections/settings.js';
import { matches } from '../../fixtures/match.js';

const RESOURCE = '/.well-known/oauth-protected-resource/mcp';
const OAUTH = '/.well-known/oauth-authorization-server';

/** Serves its documents on loopback. A string is the target of a redirect. */
async function host(t: Test) {
  const documents: Record<string, object | string> = {};
  const requests: string[] = [];
  const challenge = { text: '' };
  const http = createServer(({ method, url = '' }, response) => {
    requests.push(`${method} ${url}`);
    const found = documents[url];
    response.setHeader('www-authenticate', challenge.text);
    if (typeof found === 'string') response.writeHead(302, { location: found }).end();
    else response.writeHead(found ? 200 : 404).end(JSON.stringify(found));
  });
  http.on('connect', ({ url }, socket) => {
    requests.push(`CONNECT ${url}`);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  await once(http.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => http.close().closeAllConnections());
  const origin = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
  const url = `${origin}/mcp`;
  const run = (more: Partial<DeclaredServer> = {}) =>
    discover({
      server: { name: 'ops', url, privateNetworks: ['127.0.0.1'], ...more },
      filesDir: null,
      hosts: { find: async () => [{ address: '127.0.0.1', family: 4 }] },
      signal: new AbortController().signal,
    });
  const names = (issuer: string): void => {
    documents[RESOURCE] = { resource: url, authorization_servers: [issuer] };
  };
  return { origin, documents, requests, challenge, run, names };
}

function metadata(issuer: string, more: object = {}): object {
  return {
    issuer,
    authorization_endpoint: `${issuer}/authorize`,
    token_endpoint: `${issuer}/token`,
    code_challenge_methods_supported: ['S256'],
    ...more,
  };
}

t.test('an issuer with a path has its own endpoints', async (t) => {
  const { origin, documents, run, names } = await host(t);
  const issuer = `${origin}/tenant`;
  names(issuer);
  documents[OAUTH] = metadata(origin);
  documents['/tenant/.well-known/openid-configuration'] = metadata(issuer, {
    registration_endpoint: `${issuer}/register`,
  });
  matches(t, await run(), { issuer, registrationEndpoint: `${issuer}/register` });
});

t.test('a tenant’s metadata can name its host as the issuer, but no other', async (t) => {
  const { origin, documents, run, names } = await host(t);
  const other = await host(t);
  names(`${origin}/tenant`);
  const registrationEndpoint = `${origin}/tenant/register`;
  documents[`${OAUTH}/tenant`] = metadata(origin, { registration_endpoint: registrationEndpoint });
  matches(t, await run(), { issuer: origin, registrationEndpoint });
  for (const wrong of [
    metadata(`${origin}/another-tenant`),
    metadata(other.origin),
    metadata(origin, { token_endpoint: `${other.origin}/token` }),
  ]) {
    documents[`${OAUTH}/tenant`] = wrong;
    await t.rejects(run(), /names another issuer/);
  }
});

t.test('a server that names another issuer gets only that issuer’s own endpoints', async (t) => {
  const { origin, documents, run } = await host(t);
  const other = await host(t);
  documents[OAUTH] = metadata(other.origin, { token_endpoint: `${origin}/token` });
  await t.rejects(run(), /publishes no OAuth metadata/);
  other.documents[OAUTH] = metadata(other.origin);
  matches(t, await run(), { issuer: other.origin, tokenEndpoint: `${other.origin}/token` });
  await t.rejects(run({ client: { id: 'halos', issuer: origin } }), /names another issuer/);
  other.documents[OAUTH] = metadata(origin);
  await t.rejects(run(), /names another issuer/);
});

t.test('PKCE, the resource and a configured client’s issuer are checked', async (t) => {
  const { origin, documents, run, names } = await host(t);
  names(origin);
  documents[OAUTH] = metadata(origin, { code_challenge_methods_supported: ['plain'] });
  await t.rejects(run(), /does not advertise PKCE/);
  await t.rejects(run({ client: { id: 'halos', issuer: `${origin}/other` } }), /client\.issuer/);
  documents[RESOURCE] = { resource: `${origin}/other`, authorization_servers: [origin] };
  await t.rejects(run(), /describes a resource other than/);
});

t.test('only a declared issuer may omit PKCE from its metadata', async (t) => {
  const { origin, documents, run, names } = await host(t);
  names(origin);
  documents[OAUTH] = metadata(origin, { code_challenge_methods_supported: undefined });
  await t.rejects(run(), /does not advertise PKCE.*declare the issuer in connections\.yaml/);
  matches(t, await run({ issuer: origin }), { issuer: origin });
  matches(t, await run({ client: { id: 'halos', issuer: origin } }), { issuer: origin });
  documents[OAUTH] = metadata(origin, { code_challenge_methods_supported: ['plain'] });
  await t.rejects(run({ issuer: origin }), /does not advertise PKCE/);
});

t.test('an issuer can have a placeholder for its tenant, but only on its own host', async (t) => {
  const { origin, documents, run, names } = await host(t);
  const other = await host(t);
  const issuer = `${origin}/organizations/v2.0`;
  const path = '/organizations/v2.0/.well-known/openid-configuration';
  names(issuer);
  documents[path] = metadata(issuer, { issuer: `${origin}/{tenantid}/v2.0` });
  matches(t, await run(), { issuer });
  documents[path] = metadata(issuer, { issuer: `${other.origin}/{tenantid}/v2.0` });
  await t.rejects(run(), /names another issuer/);
});

t.test('a list of resources must have one that contains the server', async (t) => {
  const { origin, documents, run } = await host(t);
  documents[OAUTH] = metadata(origin);
  const lists = (...resource: unknown[]): void => {
    documents[RESOURCE] = { resource, authorization_servers: [origin] };
  };
  lists(`${origin}/another/mcp`, origin, 7, `${origin}/mcp`);
  matches(t, await run(), { resource: `${origin}/mcp` });
  lists(`${origin}/another/mcp`, 'api://tools');
  await t.rejects(run(), /declare the resource in connections\.yaml/);
  matches(t, await run({ resource: 'api://tools' }), { resource: 'api://tools' });
});

t.test('a declared issuer or endpoints replace what the server names', async (t) => {
  const { origin, documents, challenge, run, names } = await host(t);
  const login = await host(t);
  const client = { id: 'halos', issuer: login.origin };
  const endpoints = { authorization: `${login.origin}/a`, token: `${login.origin}/t` };
  names(origin);
  documents[OAUTH] = metadata(login.origin, { token_endpoint: `${origin}/token` });
  for (const partial of [{ client }, { issuer: origin }, { issuer: login.origin }]) {
    await t.rejects(run(partial), /declare issuer and endpoints in connections\.yaml/);
  }
  const declared = { issuer: login.origin, tokenEndpoint: endpoints.token };
  matches(t, await run({ client, endpoints }), declared);

  login.documents[OAUTH] = metadata(login.origin);
  challenge.text = `Bearer resource_metadata="${origin}/missing"`;
  await t.rejects(run(), /does not exist; declare the issuer/);
  const discovered = { tokenEndpoint: `${login.origin}/token`, resource: `${origin}/mcp` };
  matches(t, await run({ issuer: login.origin }), discovered);
});

t.test('configured scopes win over the challenge’s, and those over the advertised', async (t) => {
  const { origin, documents, challenge, run } = await host(t);
  const described = { resource: origin, authorization_servers: [origin] };
  documents[RESOURCE] = { ...described, scopes_supported: ['repo', 'delete_repo'] };
  documents[OAUTH] = metadata(origin);
  matches(t, await run(), { scope: 'repo delete_repo', scopeSource: 'metadata' });
  challenge.text = 'Bearer error_description="no scope=admin, \\" scope=x", scope="repo  gist"';
  matches(t, await run(), { scope: 'repo gist', scopeSource: 'challenge' });
  matches(t, await run({ scope: 'read' }), { scope: 'read', scopeSource: 'configured' });
});

t.test('configured scopes keep offline_access, wherever it is offered', async (t) => {
  const { origin, documents, challenge, run, names } = await host(t);
  const offer = { scopes_supported: ['read', 'write', 'offline_access'] };
  const renewable = { scope: 'read offline_access' };
  names(origin);
  documents[OAUTH] = metadata(origin, offer);
  matches(t, await run({ scope: 'read' }), renewable, 'by the issuer');
  matches(t, await run(renewable), renewable, 'once');
  documents[OAUTH] = metadata(origin);
  challenge.text = 'Bearer scope="write offline_access"';
  matches(t, await run({ scope: 'read' }), renewable, 'in the challenge');
  challenge.text = '';
  documents[RESOURCE] = { resource: origin, authorization_servers: [origin], ...offer };
  matches(t, await run({ scope: 'read' }), renewable, 'by the server');
});

t.test('Entra ID needs a scope, and gets offline_access with declared endpoints', async (t) => {
  const { origin, run } = await host(t);
  const authorization = `${origin}/tenant/oauth2/v2.0/authorize`;
  const declared = { issuer: origin, endpoints: { authorization, token: `${origin}/token` } };
  const scope = 'api://tools/.default';
  matches(t, await run({ scope, ...declared }), { scope: `${scope} offline_access` });
  await t.rejects(run(declared), /Entra ID needs a scope.* connections\.yaml/);
});

t.test('a private address must be declared, and a redirect is not followed', async (t) => {
  const { origin, documents, requests, run, names } = await host(t);
  const other = await host(t);
  const url = `https://mcp.test:${new URL(origin).port}/mcp`;
  await t.rejects(run({ url, privateNetworks: [] }), /neither public nor in privateNetworks/);
  await t.rejects(run({ privateNetworks: ['127.0.0.2'] }), /plain http outside privateNetworks/);
  t.strictSame(requests, []);
  names(origin);
  documents[OAUTH] = other.origin + OAUTH;
  await t.rejects(run(), /publishes no OAuth metadata/);
  t.strictSame(other.requests, []);
});

t.test('a declared proxy is never bypassed', async (t) => {
  const { origin, requests, run } = await host(t);
  const proxy = await host(t);
  await t.rejects(run({ proxy: proxy.origin }), /the request to .* failed/);
  t.strictSame([proxy.requests, requests], [[`CONNECT ${new URL(origin).host}`], []]);
});
