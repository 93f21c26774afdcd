/** Agent identity on two real replicas, across an outage and an import. */

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { runHaloServer } from '#apps/server/commands/program.js';
import { seedSessions } from '#load/data/sessions.js';
import { claimsOf, delegationForm, exchangeForm, TOOLS } from '../../fixtures/agents/issuer.js';
import { agentSite, authenticated, exchanged, postForm } from '../../fixtures/agents/site.js';
import { matches } from '../../fixtures/match.js';
import { holdDrains } from '../../fixtures/postgres/drain-lock.js';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import { afterOutage, HaloServer } from '../../fixtures/programs/halo-server.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const halo = await startHaloCluster(0);
const { installation } = halo;
const site = agentSite(installation.directory, {
  'schema.cedarschema':
    'entity User; entity Agent;\naction run appliesTo { principal: Agent, resource: Agent };',
  'all.cedar': '@id("none") forbid (principal, action, resource);',
  'halos.yaml': 'principals: [{ type: Agent, id: assistant, owner: { user: ann } }]',
});
t.teardown(() => halo.stop());
const people = await seedSessions(
  { backend: 'postgres', databaseUrlFile: halo.storage(halo.database.ownerUrl)[1]! },
  3,
);
const replicas: HaloServer[] = [];
while (replicas.length < 2) replicas.push(await halo.add(site.options));
const [one, two] = replicas as [HaloServer, HaloServer];
const REASON = { reason: 'Incident.' };

t.test('of 100 concurrent exchanges on two replicas, one succeeds', async (t) => {
  const form = exchangeForm(await site.cluster.token('planner'));
  const responses = await Promise.all(
    Array.from({ length: 100 }, (_, at) => postForm(replicas[at % 2]!, form)),
  );
  const outcomes = responses.map(({ status, json }) => (status === 200 ? 'issued' : json.code));
  t.strictSame(outcomes.sort(), [...Array(99).fill('exchange_rejected'), 'issued']);
});

t.test('a token whose record waits to be chained is not called unknown', async (t) => {
  const release = await holdDrains(t, halo.database.ownerUrl);
  const { jti } = claimsOf(await rootToken('workload'));
  // The server does not look for a younger token.
  await sleep(10_000);
  const warningFor = async (id: string) =>
    (await two.admin('PUT', `/api/v1/revocations/${id}`, REASON)).json.unmatched;
  t.equal(await warningFor(jti), undefined);
  t.match(await warningFor(`agt_00${jti.slice(6)}`), /no token with the ID/);
  await release();
});

type RootKind = 'workload' | 'device' | 'session';

async function rootToken(kind: RootKind): Promise<string> {
  if (kind === 'workload') return exchanged(one, exchangeForm(await site.cluster.token('planner')));
  const body = { agent: 'assistant', audiences: [TOOLS] };
  const headers = kind === 'device' ? await deviceHeaders() : sessionHeaders();
  const { json, text } = await one.call('POST', '/api/v1/agent-credentials', { body, headers });
  if (json.access_token === undefined) throw new Error(text);
  return json.access_token;
}

async function deviceHeaders(): Promise<Record<string, string>> {
  return { authorization: `Bearer ${(await one.enroll('ann')).credential}` };
}

function sessionHeaders(): Record<string, string> {
  return { cookie: `__Host-halo_session=${people.pop()!.secret}`, 'sec-fetch-site': 'same-origin' };
}

type Request = readonly [method: string, path: string, body?: object];
type Chain = { user: string; root: { id: string }; chain: { jti: string }[] };
const kill = (target: string): Request => ['PUT', `kill-list/${target}`, REASON];
const CAUSES: ReadonlyArray<readonly [string, RootKind, (halo: Chain) => Request]> = [
  ['revoked root', 'workload', ({ chain }) => ['PUT', `revocations/${chain[0]!.jti}`, REASON]],
  ['revoked link', 'device', ({ chain }) => ['PUT', `revocations/${chain[2]!.jti}`, REASON]],
  ['revoked device', 'device', ({ root }) => ['POST', `devices/${root.id}/revoke`, REASON]],
  ['ended session', 'session', ({ root }) => ['POST', 'sessions/revoke', { sessionId: root.id }]],
  ['signed-out user', 'session', ({ user }) => ['POST', 'sessions/revoke', { user }]],
  ['killed user', 'session', ({ user }) => kill(`user/${user}`)],
  ['killed device', 'device', ({ root }) => kill(`device/${root.id}`)],
  ['killed agent', 'workload', () => kill('agent/coder')],
  ['killed root workload', 'workload', () => kill('workload/planner-pod')],
  ['killed workload of a link', 'device', () => kill('workload/tester-pod')],
  ['deprovisioned user', 'device', () => ['POST', 'users/ann/deprovision', REASON]],
];

for (const [cause, kind, request] of CAUSES) {
  t.test(`${cause}: a four-link chain stops on every replica`, async (t) => {
    let token = await rootToken(kind);
    for (const [at, agent] of ['coder', 'tester', 'reviewer'].entries()) {
      token = await exchanged(
        replicas[at % 2]!,
        delegationForm(token, await site.cluster.token(agent)),
      );
    }
    const everywhere = () => Promise.all(replicas.map((replica) => authenticated(replica, token)));
    // Repeated, so that every replica has cached the result.
    for (let round = 0; round < 3; round += 1) {
      t.strictSame(await everywhere(), Array(2).fill('allowed'));
    }
    const [method, path, body] = request({
      ...claimsOf(token).halo,
      user: claimsOf(token).sub.slice('user:'.length),
    });
    t.equal((await two.admin(method, `/api/v1/${path}`, body)).status, 200);
    const isKill = path.startsWith('kill-list');
    const expected = isKill ? '403 agent_killed' : '403 agent_token_revoked';
    t.strictSame(await everywhere(), Array(2).fill(expected));
    t.equal((await postForm(one, delegationForm(token))).json.error, 'invalid_request');
    if (isKill) await two.admin('DELETE', `/api/v1/${path}`);
    else await two.admin('POST', '/api/v1/users/ann/reinstate', REASON);
    t.equal(await authenticated(one, token), isKill ? 'allowed' : expected);
  });
}

t.test('a retry after a storage outage succeeds', async (t) => {
  const form = exchangeForm(await site.cluster.token('planner'));
  await halo.cluster.server.halt();
  matches(t, await postForm(one, form), {
    status: 503,
    json: { error: 'temporarily_unavailable' },
  });
  await halo.cluster.server.start();
  t.equal((await afterOutage(() => postForm(one, form))).status, 200);
});

t.test('an import preserves revocations and replay rows', async (t) => {
  const dataDir = join(installation.directory, 'data');
  await Promise.all(replicas.map((replica) => replica.stop('SIGKILL')));
  const before = await HaloServer.start(installation, ['--data-dir', dataDir], site.options);
  t.teardown(() => before.stop('SIGKILL'));
  const form = exchangeForm(await site.cluster.token('planner'));
  const revoked = await exchanged(before, form);
  const kept = await exchanged(before, exchangeForm(await site.cluster.token('planner')));
  await before.admin('PUT', `/api/v1/revocations/${claimsOf(revoked).jti}`, REASON);
  await before.stop();
  const database = await halo.cluster.database();
  const args = ['import', '--from-data-dir', dataDir, ...halo.storage(database.ownerUrl)];
  const imported = await runInProcess(runHaloServer, [
    ...args,
    '--signing-key-file',
    installation.keyFile,
  ]);
  t.equal(imported.exitCode, 0, imported.err);
  const checkpoints = ['--checkpoint-file', join(installation.directory, 'imported-checkpoints')];
  const after = await halo.add([...site.options, ...checkpoints], database.url);
  t.equal(await authenticated(after, kept), 'allowed');
  t.equal(await authenticated(after, revoked), '403 agent_token_revoked');
  t.match((await postForm(after, form)).json.error_description, /already used/);
});
