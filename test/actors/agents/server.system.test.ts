/** Agent identity through the API and the CLI of one real server. */

import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createRemoteJWKSet, jwtVerify } from 'jose';
import t from 'tap';
import {
  claimsOf,
  delegationForm,
  exchangeForm,
  MODELS,
  TOOLS,
} from '../../fixtures/agents/issuer.js';
import {
  agentSite,
  authenticated,
  exchanged,
  PUBLIC_URL,
  postForm,
} from '../../fixtures/agents/site.js';
import { scimOf } from '../../fixtures/http/scim-client.js';
import { matches } from '../../fixtures/match.js';
import { runCommand } from '../../fixtures/programs/halo-program.js';
import { ADMIN_TOKEN, HaloServer, newInstallation } from '../../fixtures/programs/halo-server.js';

const installation = newInstallation();
const { directory } = installation;
const site = agentSite(directory, {
  'roles.yaml': 'approver: { users: [ann, dan] }',
  'halos.yaml': `principals:
  - { type: Agent, id: assistant, owner: { user: ann } }
  - { type: Agent, id: tester, owner: { user: dan } }
  - { type: Agent, id: reviewer, owner: { user: bob } }`,
  'schema.cedarschema': `entity User; entity Agent; entity Host; entity Tool;
type Chain = { user?: String, actor: String, parent?: String, actors: Set<String>, depth: Long,
  scope: Set<String> };
action egress, deploy appliesTo { principal: Agent, resource: Host, context: { agent?: Chain } };
action legacy appliesTo { principal: Agent, resource: Tool, context: { agent: String } };`,
  'agents.cedar': `@id("egress")
permit (principal, action == Action::"egress", resource == Host::"api.example.com:443")
when { context has agent && context.agent.depth == 1 && context.agent.scope.contains("read") };
@id("deploy") @approval("required")
permit (principal, action == Action::"deploy", resource)
when { principal == Agent::"coder" };
@id("legacy")
permit (principal, action == Action::"legacy", resource) 
when { principal != Agent::"other" && context.agent == "cli" };`,
});
const SCIM_TOKEN = 'halo_scim_of-a-test-with-40-characters-0000';
writeFileSync(join(directory, 'scim'), `okta:${SCIM_TOKEN}`);
const storage = ['--data-dir', join(directory, 'data')];
const server = await HaloServer.start(installation, storage, [
  ...site.options,
  '--dev',
  '--scim-token-file',
  join(directory, 'scim'),
]);
t.teardown(() => server.stop('SIGKILL'));
const gateway = (await server.createGateway('edge')).token;

const workload = async (agent: string, more?: Record<string, string>) =>
  exchanged(server, exchangeForm(await site.cluster.token(agent), more));
const personal = (credential: string, agent = 'assistant') =>
  server.call('POST', '/api/v1/agent-credentials', {
    token: credential,
    body: { agent, audiences: [TOOLS] },
  });
const decide = async (agent: string, action: string, more: object = {}) => {
  const resource = { type: action === 'legacy' ? 'Tool' : 'Host', id: 'api.example.com:443' };
  const body = { principal: { type: 'Agent', id: agent }, action, resource, ...more };
  return (await server.call('POST', '/api/v1/decisions', { token: gateway, body })).json;
};

async function approveAs(user: string, ref: string) {
  const link = await server.admin('POST', '/api/v1/login-links', { user });
  const signIn = await fetch(link.json.url.replace(PUBLIC_URL, server.url), {
    method: 'POST',
    redirect: 'manual',
  });
  const cookies = signIn.headers.getSetCookie().map((one) => one.split(';')[0]);
  const headers = { cookie: cookies.join('; '), 'sec-fetch-site': 'same-origin' };
  const body = { reason: 'Reviewed.' };
  return (await server.call('POST', `/api/v1/decisions/${ref}/approve`, { body, headers })).json;
}

t.test('a standard library verifies a token with the published keys', async (t) => {
  const { json } = await server.call('GET', '/.well-known/openid-configuration');
  matches(t, json, { issuer: PUBLIC_URL, token_endpoint: `${PUBLIC_URL}/oauth/token` });
  const keys = createRemoteJWKSet(new URL(json.jwks_uri.replace(PUBLIC_URL, server.url)));
  const expected = { issuer: PUBLIC_URL, audience: TOOLS, typ: 'at+jwt' };
  t.equal((await jwtVerify(await workload('coder'), keys, expected)).payload.sub, 'agent:coder');
});

t.test('the token endpoint follows OAuth', async (t) => {
  const form = exchangeForm(await site.cluster.token('coder'));
  const errors: [Record<string, string>, string][] = [
    [{ grant_type: 'password' }, 'unsupported_grant_type'],
    [{ ...form, scope: 'admin' }, 'invalid_scope'],
    [{ ...form, resource: 'https://other.example.com' }, 'invalid_target'],
    [{ ...form, subject_token: '' }, 'invalid_request'],
    [{ ...form, subject_token: 'x'.repeat(20_000) }, 'invalid_request'],
  ];
  for (const [sent, error] of errors) {
    matches(t, await postForm(server, sent), { status: 400, json: { error } });
  }
  const sent = `${new URLSearchParams(form)}&audience=${MODELS}&scope=&client_id=x`;
  const { json, headers } = await postForm(server, sent);
  matches(t, json, { token_type: 'Bearer', expires_in: 900, scope: 'read write' });
  t.strictSame(claimsOf(json.access_token).aud, [TOOLS, MODELS]);
  t.equal(headers.get('cache-control'), 'no-store');
});

t.test('forward auth and introspection accept only a valid, matching token', async (t) => {
  const token = await workload('coder', { audience: TOOLS, scope: 'read' });
  const outcomes = {
    [`audience=${TOOLS}&scope=read`]: 'allowed',
    [`audience=${TOOLS}&path=/a?b&audience=${MODELS}`]: 'allowed',
    [`audience=${TOOLS}&scope=read+write`]: '403 scope_missing',
    [`audience=${MODELS}&audience=${TOOLS}`]: '403 audience_mismatch',
    [`path=/a?b&audience=${TOOLS}`]: '400 agent_query_invalid',
    [`audience=${TOOLS}&scopes=write`]: '400 agent_query_invalid',
  };
  for (const [query, outcome] of Object.entries(outcomes)) {
    t.equal(await authenticated(server, token, query), outcome, query);
  }
  t.equal(await authenticated(server, `${token}A`), '401 agent_token_invalid');
  const actor = await workload('coder', { audience: 'halo:actor' });
  t.equal(await authenticated(server, actor, 'audience=halo:actor'), '403 audience_mismatch');
  const introspect = (sent: string, by = gateway) =>
    postForm(server, { token: sent }, '/oauth/introspect', by);
  matches(t, (await introspect(token)).json, { active: true, client_id: 'coder', scope: 'read' });
  for (const unusable of [actor, 'text']) {
    t.strictSame((await introspect(unusable)).json, { active: false });
  }
  matches(t, await introspect(token, ADMIN_TOKEN), {
    status: 401,
    json: { error: 'invalid_client' },
  });
});

t.test('only the owner obtains a personal token', async (t) => {
  const ann = await server.enroll('ann');
  const bob = await server.enroll('bob');
  matches(t, await personal(bob.credential), { status: 403, json: { code: 'principal_not_own' } });
  t.equal((await personal(bob.credential, 'reviewer')).status, 403, 'it has no personal entry');
  const { status, json } = await personal(ann.credential);
  t.equal(status, 201);
  const path = `/api/v1/auth/agent/page?audience=${TOOLS}`;
  const { headers } = await server.call('POST', path, { token: json.access_token });
  matches(t, Object.fromEntries(headers), {
    'x-halo-agent': 'assistant',
    'x-halo-user': 'ann',
    'x-halo-root': claimsOf(json.access_token).jti,
  });
  const found = await server.admin('GET', '/api/v1/search?q=Assist');
  matches(t, found.json.items, [{ kind: 'agent', id: 'assistant', state: 'active' }]);
  matches(t, (await server.admin('GET', '/api/v1/agents')).json.items.slice(0, 2), [
    { name: 'assistant', owner: { user: 'ann' }, personal: true },
    { name: 'coder', workloads: ['coder-pod'] },
  ]);
});

t.test('a group member obtains a token, which follows the user’s linked names', async (t) => {
  const scim = scimOf(server, SCIM_TOKEN);
  const { id } = (await scim('POST', '/Users', { userName: 'cy', externalId: '7' })).json;
  const { credential } = await server.enroll('cy');
  t.equal((await personal(credential)).status, 403);
  await scim('POST', '/Groups', { displayName: 'staff', members: [{ value: id }] });
  const before = (await personal(credential)).json.access_token;
  await scim('PUT', `/Users/${id}`, { userName: 'cyd', externalId: '7' });
  t.equal(await authenticated(server, before), '403 agent_token_revoked', 'a rename ends devices');
  const token = (await personal((await server.enroll('cyd')).credential)).json.access_token;
  t.equal(await authenticated(server, token), 'allowed');
  await server.admin('PUT', '/api/v1/kill-list/user/cy', { reason: 'Incident.' });
  t.equal(await authenticated(server, token), '403 agent_killed');
  await server.admin('DELETE', '/api/v1/kill-list/user/cy');
  await server.admin('POST', '/api/v1/users/cy/deprovision', { reason: 'Left.' });
  t.equal(await authenticated(server, token), '403 agent_token_revoked');
});

t.test('policies see the verified chain, never one that the caller supplies', async (t) => {
  const parent = await workload('planner');
  const credential = await exchanged(
    server,
    delegationForm(parent, await site.cluster.token('coder')),
  );
  const sent = { credential, audience: TOOLS };
  const resource = { type: 'Host', id: 'API.Example.com.' };
  const allowed = await decide('coder', 'egress', { ...sent, resource });
  t.equal(allowed.decision, 'allow');
  const fromFile = { ...sent, credential: `${credential}\n` };
  t.equal((await decide('coder', 'egress', fromFile)).decision, 'allow');
  const { text } = await server.admin('GET', '/api/v1/audit?tail=1&kind=decision.made');
  t.match(text, /parent\\?":\\?"planner/);
  t.notMatch(text, credential.slice(-40));
  const context = { agent: { actor: 'coder', actors: [], depth: 1, scope: ['read'] } };
  const reasons = async (...args: Parameters<typeof decide>) => (await decide(...args)).reasons;
  t.strictSame(await reasons('coder', 'egress', { context }), ['no_policy_permits']);
  t.strictSame(await reasons('coder', 'legacy', { ...sent, context: { agent: 'cli' } }), [
    'legacy',
  ]);
  t.strictSame(await reasons('planner', 'egress', sent), ['credential:principal_mismatch']);
  t.strictSame(await reasons('coder', 'egress', { ...sent, audience: MODELS }), [
    'credential:audience_mismatch',
  ]);
  t.equal((await decide('coder', 'egress', { credential })).code, 'validation_failed');
  await server.admin('PUT', `/api/v1/revocations/${claimsOf(parent).jti}`, { reason: 'Leaked.' });
  t.strictSame(await reasons('coder', 'egress', sent), ['credential:agent_token_revoked']);
});

t.test('an approval survives renewal, and the root user cannot give it', async (t) => {
  const { credential: device } = await server.enroll('ann');
  const child = async (parent: string) => ({
    credential: await exchanged(server, delegationForm(parent, await site.cluster.token('coder'))),
    audience: TOOLS,
  });
  const forAnn = async () => child((await personal(device)).json.access_token);
  const { ref } = await decide('coder', 'deploy', await forAnn());
  t.equal((await approveAs('ann', ref)).code, 'approval_own');
  await server.admin('POST', `/api/v1/decisions/${ref}/approve`, { reason: 'Reviewed.' });
  const withoutUser = { ...(await child(await workload('planner'))), approval: ref };
  t.strictSame((await decide('coder', 'deploy', withoutUser)).reasons, [
    'approval_of_another_request',
  ]);
  t.equal(
    (await decide('coder', 'deploy', { ...(await forAnn()), approval: ref })).decision,
    'allow',
  );
});

t.test('an agent is denied while its owner is killed or deprovisioned', async (t) => {
  const reasons = async () =>
    (await decide('reviewer', 'legacy', { context: { agent: 'cli' } })).reasons;
  await server.admin('PUT', '/api/v1/kill-list/user/bob', { reason: 'Incident.' });
  t.strictSame(await reasons(), ['killed:user/bob']);
  await server.admin('DELETE', '/api/v1/kill-list/user/bob');
  t.strictSame(await reasons(), ['legacy']);
  await server.admin('POST', '/api/v1/users/bob/deprovision', { reason: 'Left.' });
  t.strictSame(await reasons(), ['deprovisioned:user/bob']);
});

t.test('an agent does not escape the rules about its owner by delegating', async (t) => {
  const form = delegationForm(await workload('tester'), await site.cluster.token('coder'));
  const sent = { credential: await exchanged(server, form), audience: TOOLS };
  const { ref } = await decide('coder', 'deploy', sent);
  t.equal((await approveAs('dan', ref)).code, 'approval_own');
  await server.admin('PUT', '/api/v1/kill-list/user/dan', { reason: 'Incident.' });
  t.strictSame((await decide('coder', 'egress', sent)).reasons, ['killed:user/dan']);
});

t.test('halo token exchanges, renews, issues, explains and revokes', async (t) => {
  const file = (name: string, text?: string): string => {
    if (text !== undefined) writeFileSync(join(directory, name), text, { mode: 0o600 });
    return join(directory, name);
  };
  const halo = (...args: string[]) => runCommand('halo', 'token', ...args, '--url', server.url);
  const admin = ['--token-file', file('admin', ADMIN_TOKEN)];
  const source = file('source', `\ufeff${await site.cluster.token('planner')}\r\n`);
  const exchange = ['exchange', source, '--audience', TOOLS, '--holder-key-file', file('holder')];
  const { jti } = claimsOf((await halo(...exchange)).out);
  matches(t, await halo(...exchange, '--output', file('agent')), { code: 0 });
  t.equal(claimsOf(readFileSync(file('agent'), 'utf8')).jti, jti);
  t.equal(statSync(file('agent')).mode & 0o777, 0o600);
  const actor = file('actor', await site.cluster.token('coder'));
  const child = file('child', (await halo('exchange', file('agent'), '--actor-file', actor)).out);
  matches(t, await halo('revoke', jti, '--reason', 'Leaked.', ...admin), { code: 0 });
  matches(t, await halo('explain', child, ...admin), {
    code: 1,
    out: /was revoked.*planner.*coder/s,
  });
  matches(t, await halo(...exchange), { code: 1, err: /was revoked.*exchange_rejected/ });
  const device = ['--token-file', file('device', (await server.enroll('ann')).credential)];
  const issued = await halo('issue', 'assistant', '--audience', TOOLS, ...device);
  t.equal(await authenticated(server, issued.out.trim()), 'allowed');
});

t.test('the revocation of a mistyped ID is stored, and fails the command', async (t) => {
  const tokenFile = join(directory, 'revoker');
  writeFileSync(tokenFile, ADMIN_TOKEN, { mode: 0o600 });
  const options = ['--reason', 'Leaked.', '--url', server.url, '--token-file', tokenFile];
  const revoke = (id: string) => runCommand('halo', 'token', 'revoke', id, ...options);
  const { jti } = claimsOf(await workload('planner'));
  // The server does not look for a younger token.
  await sleep(10_000);
  const otherEnd = jti.slice(0, -1) + (jti.endsWith('0') ? '1' : '0');
  const mistyped = [otherEnd, `agt_00${jti.slice(6)}`, `agt_ff${jti.slice(6)}`];
  for (const id of mistyped) {
    matches(t, await revoke(id), { code: 1, out: new RegExp(`no token with the ID ${id}`) });
  }
  const { text } = await server.admin('GET', '/api/v1/revocations');
  t.ok(mistyped.every((id) => text.includes(id)));
  matches(t, await revoke(jti), { code: 0, out: /^Revoked/ });
  const { json } = await server.admin('GET', `/api/v1/audit?target=${jti}&tail=9`);
  t.equal(json.items.at(-1).kind, 'agent-token.issued', 'a search finds a token by its ID');
});

t.test('forged signatures are rate limited, and replays are not', async (t) => {
  const statuses = async (form: Record<string, string>) => {
    const seen = new Set<number>();
    for (let sent = 0; sent < 100; sent += 1) seen.add((await postForm(server, form)).status);
    return [...seen];
  };
  const token = await site.cluster.token('coder');
  t.strictSame(await statuses(exchangeForm(token)), [200, 400]);
  t.strictSame(await statuses(exchangeForm(`${token.slice(0, -8)}AAAAAAAA`)), [400, 429]);
});
