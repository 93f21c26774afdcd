/**
 * An earlier release serves next to this build on one PostgreSQL database. Each enforces what the
 * other revokes, and the release can start again on what this build has written.
 */

import { execFile } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import { migrate } from '../../src/storage/postgres/migration/migrate.js';
import { claimsOf, exchangeForm, TOOLS } from '../fixtures/agents/issuer.js';
import { type AgentSite, agentSite, authenticated, exchanged } from '../fixtures/agents/site.js';
import { scimOf } from '../fixtures/http/scim-client.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';
import { spendAcrossVersions, UPGRADE_BUDGETS } from './fixtures/mixed-budgets.js';
import {
  LAST_RELEASE,
  RELEASE_BEFORE_BINDINGS,
  testWithRelease,
} from './fixtures/released-build.js';

const SCIM_TOKEN = 'halo_scim_of-a-test-with-40-characters-0000';
const WHY = { reason: 'A test.' };

for (const commit of [LAST_RELEASE, RELEASE_BEFORE_BINDINGS]) {
  testWithRelease(t, commit, 'a rolling upgrade and rollback keep revocations', (t, released) =>
    upgrade(t, released, commit === LAST_RELEASE),
  );
}

async function upgrade(t: Test, released: string, hasAgentTokens: boolean): Promise<void> {
  const { start, ownerUrl, site } = await install(t, released, hasAgentTokens);
  const old = await start(released);
  const ann = await provision(old, 'ann');
  await old.admin('PUT', '/api/v1/kill-list/user/ann', WHY);

  await migrate({ url: ownerUrl });
  const next = await start();
  await scimOf(next, SCIM_TOKEN)('PUT', `/Users/${ann}`, { userName: 'anna', externalId: 'ann' });
  t.same(await killedIn(old), ['ann', 'anna'], 'a kill from before the upgrade follows a rename');

  const revoked: string[] = [];
  for (const [user, one, other, verb] of [
    ['bob', old, next, 'deprovision'],
    ['cy', next, old, 'deprovision'],
    ['di', old, next, 'relink'],
  ] as const) {
    await provision(one, user);
    const { credential } = await one.enroll(user);
    t.equal(await other.authenticate(credential), 'in', user);
    await other.admin('POST', `/api/v1/users/${user}/${verb}`, WHY);
    t.equal(await one.authenticate(credential), 'device_revoked', `${verb} ${user}`);
    revoked.push(credential);
  }
  await useAgentTokens(t, site, old, next);
  if (hasAgentTokens) await shareAgentTokens(t, site, old, next);
  const checkBudgets = await spendAcrossVersions(t, old, next);
  const kept = await next.enroll('eve');
  const wanted = { kind: 'role', item: 'viewer', user: 'eve', ...WHY };
  const { id } = (await next.admin('POST', '/api/v1/requests', wanted)).json;

  await Promise.all([old.stop('SIGKILL'), next.stop('SIGKILL')]);
  const back = await start(released);
  t.equal(await back.authenticate(kept.credential), 'in');
  for (const credential of revoked) t.equal(await back.authenticate(credential), 'device_revoked');
  t.same(await killedIn(back), ['ann', 'anna']);
  await checkBudgets(back);
  t.equal((await back.admin('GET', `/api/v1/requests/${id}`)).json.status, 'pending');
  t.equal((await scimOf(back, SCIM_TOKEN)('GET', `/Users/${ann}`)).json.userName, 'anna');
}

/**
 * Even a release without agent tokens stays ready, and revoking a device there revokes its agents'
 * tokens.
 */
async function useAgentTokens(
  t: Test,
  site: AgentSite,
  old: HaloServer,
  next: HaloServer,
): Promise<void> {
  const token = await exchanged(next, exchangeForm(await site.cluster.token('planner')));
  await next.admin('PUT', `/api/v1/revocations/${claimsOf(token).jti}`, WHY);
  const members = [{ value: await provision(old, 'flo') }];
  await scimOf(old, SCIM_TOKEN)('POST', '/Groups', { displayName: 'staff', members });
  const { id, credential } = await old.enroll('flo');
  const body = { agent: 'assistant', audiences: [TOOLS] };
  const { json } = await next.call('POST', '/api/v1/agent-credentials', {
    token: credential,
    body,
  });
  t.equal(await authenticated(next, json.access_token), 'allowed');
  await old.admin('POST', `/api/v1/devices/${id}/revoke`, WHY);
  t.equal(await authenticated(next, json.access_token), '403 agent_token_revoked');
  t.equal((await old.call('GET', '/readyz')).status, 200);
}

/** Each version accepts the other's tokens, and knows which were exchanged or revoked. */
async function shareAgentTokens(
  t: Test,
  site: AgentSite,
  old: HaloServer,
  next: HaloServer,
): Promise<void> {
  for (const [one, other] of [
    [old, next],
    [next, old],
  ] as const) {
    const form = exchangeForm(await site.cluster.token('planner'));
    const token = await exchanged(one, form);
    await t.rejects(exchanged(other, form), /already used/);
    t.equal(await authenticated(other, token), 'allowed');
    await one.admin('PUT', `/api/v1/revocations/${claimsOf(token).jti}`, WHY);
    t.equal(await authenticated(other, token), '403 agent_token_revoked');
  }
}

/** Returns the SCIM ID. */
async function provision(server: HaloServer, name: string): Promise<string> {
  const user = { userName: name, externalId: name };
  return (await scimOf(server, SCIM_TOKEN)('POST', '/Users', user)).json.id;
}

async function killedIn(server: HaloServer): Promise<string[]> {
  const { entries } = (await server.admin('GET', '/api/v1/kill-list')).json;
  return entries.map(({ id }: { id: string }) => id).sort();
}

/** A database that the release has migrated, and a way to start either version on it. */
async function install(t: Test, released: string, hasAgentTokens: boolean) {
  const databases = await openDatabases();
  const servers: HaloServer[] = [];
  t.teardown(async () => {
    await Promise.all(servers.map((server) => server.stop('SIGKILL')));
    await databases.stop();
  });
  const { url, ownerUrl } = await databases.emptyDatabase();
  const installation = newInstallation();
  const file = (name: string, text: string): string => {
    writeFileSync(join(installation.directory, name), text, { mode: 0o600 });
    return join(installation.directory, name);
  };
  const site = agentSite(installation.directory, {
    'requests.yaml': 'requests: [{kind: role, item: viewer}]',
    'budgets.yaml': UPGRADE_BUDGETS,
  });
  const migration = [released, 'migrate', '--database-url-file', file('owner', ownerUrl)];
  await promisify(execFile)(process.execPath, migration);
  const storage = ['--database-url-file', file('serving', url)];
  const options = ['--scim-token-file', file('scim', `okta:${SCIM_TOKEN}`)];
  const start = async (program?: string): Promise<HaloServer> => {
    const own =
      program === undefined || hasAgentTokens ? site.options : ['--policy-dir', site.policyDir];
    const server = await HaloServer.start(installation, storage, [...options, ...own], program);
    servers.push(server);
    return server;
  };
  return { start, ownerUrl, site };
}
