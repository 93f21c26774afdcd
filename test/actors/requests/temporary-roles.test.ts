/** Grants and tokens that could outlast a temporary role or their creator; both backends. */

import type { Test } from 'tap';
import t from 'tap';
import { devices } from '#actors/devices/contract.js';
import { gateways } from '#actors/gateways/contract.js';
import { digestOf } from '#identity/secrets.js';
import {
  ACTORS,
  approvingActor,
  outcome,
  ROOT,
  redeem,
  rolesIn,
  signInAs,
  useTool,
  WHY,
} from '../../fixtures/identity/identities.js';
import { openPage } from '../../fixtures/identity/signed-in.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';

keepAlive(t);

const SOON_MS = 15_000;
const WANTED = {
  actors: [...ACTORS, approvingActor],
  policy: {
    'roles.yaml': 'admin: {users: [boss, chief]}\napprover: {users: [lead]}',
    'requests.yaml':
      'requests: [{kind: role, item: admin, seconds: 7200}, {kind: repository, item: payments}]',
  },
};

/** Signs users in, and posts as them. */
async function open(t: Test, replica: BackendReplica) {
  const send = await openPage(t, replica, [...ACTORS, 'decisions']);
  const secrets: Record<string, string> = {};
  for (const user of ['boss', 'chief', 'lead', 'ann', 'bob', 'carl'])
    secrets[user] = await signInAs(replica, user, user);
  const post = async (user: string, path: string, body: object = WHY) =>
    (await send(secrets[user] ?? '', 'POST', `/api/v1${path}`, body)).json;
  const grant = async (
    by: string,
    user: string,
    seconds: number,
    kind = 'role',
    item = 'admin',
  ) => {
    const { id } = await post(user, '/requests', { kind, item, seconds, ...WHY });
    return post(by, `/requests/${id}/approve`);
  };
  return {
    post,
    grant,
    roles: (at: BackendReplica, user: string) => rolesIn(at, secrets[user] ?? ''),
  };
}

function useGateway({ ask }: BackendReplica, token: string): Promise<string> {
  return outcome(ask(gateways).authenticate(digestOf(token)));
}

onEachBackend('a grant expires with the role that approved it', WANTED, async (one, two, t) => {
  const { grant, roles } = await open(t, one);
  const { endsAt } = (await grant('boss', 'ann', 600)).decision;
  t.equal((await grant('ann', 'bob', 7200)).decision.endsAt, endsAt);
  t.equal((await grant('bob', 'ann', 7200)).decision.endsAt, endsAt);
  t.equal((await grant('bob', 'carl', 3600, 'repository', 'payments')).decision.endsAt, endsAt);
  await grant('ann', 'lead', 7200);
  t.equal(
    (await grant('lead', 'carl', 7200)).decision.endsAt,
    endsAt,
    'capped by the approver’s expiry',
  );
  t.ok(
    (await grant('lead', 'bob', 3600, 'repository', 'payments')).decision.endsAt > endsAt,
    'a permanent approver is not capped',
  );
  await one.pass(601_000);
  for (const user of ['ann', 'bob', 'carl']) t.equal(await roles(two, user), '', user);
});

for (const how of ['is ended', 'loses its user'] as const) {
  onEachBackend(`approvals end when the grant behind them ${how}`, WANTED, async (one, two, t) => {
    const { post, grant, roles } = await open(t, one);
    const { id, decision } = await grant('boss', 'ann', 600);
    await grant('ann', 'bob', 600);
    await grant('bob', 'carl', 600);
    const used = await useTool(one, 'dora');
    const unused = await useTool(one, 'dora');
    await post('bob', `/decisions/${used.ref}/approve`);
    t.equal((await post('bob', `/decisions/${unused.ref}/approve`)).expiresAt, decision.endsAt);
    t.equal((await useTool(two, 'dora', used.ref)).decision, 'allow');
    t.equal(await roles(two, 'carl'), 'admin');
    await post('boss', how === 'is ended' ? `/requests/${id}/end` : '/users/ann/deprovision');
    for (const user of ['bob', 'carl']) t.equal(await roles(two, user), '', user);
    t.strictSame((await useTool(two, 'dora', unused.ref)).reasons, ['approval_role_ended']);
  });
}

onEachBackend('a temporary administrator leaves no token behind', WANTED, async (one, two, t) => {
  const { post, grant } = await open(t, one);
  const { endsAt } = (await grant('boss', 'ann', 600)).decision;
  for (const path of ['/users/bob/relink', '/directory/relink'])
    t.equal((await post('ann', path)).code, 'permanent_role_needed');
  t.equal((await post('ann', '/login-links', { user: 'boss' })).code, 'permanent_role_needed');
  const change = { role: { action: 'grant', role: 'admin', kind: 'user', name: 'ann' } };
  const edit = { change, digest: '0'.repeat(64), reason: 'To stay.' };
  t.equal((await post('ann', '/policy/edits', edit)).code, 'permanent_role_needed');
  const enrollment = await post('ann', '/enrollment-tokens', { user: 'bob', ttlSeconds: 86_400 });
  t.equal(enrollment.expiresAt, endsAt);
  const { token } = await post('ann', '/gateways', { name: 'spare' });
  await one.pass(601_000);
  t.equal(await useGateway(two, token), 'token_unknown');
});

onEachBackend('deprovisioning voids unused tokens, lists the rest', WANTED, async (one, two, t) => {
  const { post } = await open(t, one);
  const mint = async (by: string) => (await post(by, '/enrollment-tokens', { user: 'bob' })).token;
  const spent = await mint('chief');
  const unspent = await mint('chief');
  const others = await mint('boss');
  const { device, credential } = await redeem(one, spent);
  const edge = await post('chief', '/gateways', { name: 'edge' });
  const spare = await post('chief', '/gateways', { name: 'spare' });
  const { id } = await one.ask(gateways).create({ name: 'old', ...ROOT });
  const rotated = await post('chief', `/gateways/${id}/rotate`, {});
  t.equal(await useGateway(one, edge.token), 'ok');
  await one.ask(gateways).settleTokens();

  t.strictSame((await post('boss', '/users/chief/deprovision')).created, {
    total: 2,
    items: [
      { kind: 'gateway', id: edge.id, name: 'edge' },
      { kind: 'device', id: device.id, name: 'laptop', user: 'bob' },
    ],
  });
  await post('boss', '/users/chief/reinstate');
  const restarted = await two.another();
  t.equal(await outcome(redeem(restarted, unspent)), 'enrollment_token_invalid');
  t.equal(await outcome(redeem(restarted, others)), 'ok');
  t.equal(await outcome(restarted.ask(devices).authenticate(digestOf(credential))), 'ok');
  t.equal(await useGateway(restarted, edge.token), 'ok');
  for (const { token } of [spare, rotated])
    t.equal(await useGateway(restarted, token), 'token_unknown');
  const voided = async () => (await one.recorded()).filter(({ kind }) => kind === 'gateway.voided');
  await eventually(async () => (await voided()).length >= 2, SOON_MS);
  matches(t, await voided(), [{ data: { createdBy: 'chief' } }, { data: { createdBy: 'chief' } }]);
  const again = await post('boss', `/gateways/${spare.id}/rotate`, {});
  t.equal(await useGateway(two, again.token), 'ok', 'a rotation gives it a working token');
});

onEachBackend(
  'a rotated device is listed under the user who rotated it',
  WANTED,
  async (one, two, t) => {
    const { post } = await open(t, one);
    const { device } = await redeem(
      one,
      (await post('chief', '/enrollment-tokens', { user: 'bob' })).token,
    );
    await post('boss', `/devices/${device.id}/rotate`, {});
    t.strictSame(await two.ask(devices).createdBy('chief'), []);
    matches(t, await two.ask(devices).createdBy('boss'), [{ id: device.id }]);
  },
);
