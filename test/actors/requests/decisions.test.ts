/** Temporary grants as policies see them, on both backends. */
import t from 'tap';
import { decisionsActor } from '#actors/decisions/actor.js';
import { decide } from '#actors/decisions/decision-flow.js';
import { devices } from '#actors/devices/contract.js';
import { directory } from '#actors/directory/contract.js';
import { requests } from '#actors/requests/contract.js';
import { digestOf } from '#identity/secrets.js';
import { acceptPolicy } from '#policy/policy.js';
import { canonicalRequest } from '#policy/request/request.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { adminParty, userParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { until } from '../../fixtures/postgres/stores.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';

keepAlive(t);

const GRANTS = 'grants: Set<{ kind: String, item: String }>';
const POLICY = {
  'schema.cedarschema': `
    entity User { ${GRANTS} };
    entity Device { ${GRANTS} };
    entity Agent { ${GRANTS} };
    entity Repository;
    action push appliesTo {
      principal: [User, Device, Agent], resource: [Repository], context: {}
    };`,
  'repositories.cedar': `
    @id("who-was-given-it")
    permit (principal, action == Action::"push", resource == Repository::"payments")
    when { principal.grants.contains({ kind: "repository", item: "payments" }) };`,
  'halos.yaml': `
    version: 1
    principals:
      - {type: Agent, id: helper, owner: {user: ann}}
      - {type: Agent, id: builder, owner: {user: bob}}
      - {type: Agent, id: lost, owner: {device: dev_none}}
      - {type: User, id: eve, attrs: {grants: [{kind: repository, item: payments}]}}`,
};
const LISTED = { 'requests.yaml': 'requests: [{kind: repository, item: payments}]' };

function deciding(environment: StorageEnvironment): ReturnType<typeof decisionsActor> {
  const files = Object.entries(POLICY).map(([name, text]) => ({ name, text }));
  const outcome = acceptPolicy(files);
  if (outcome.policy === undefined) throw new Error(JSON.stringify(outcome.issues));
  const next = async () => undefined;
  const policySource = { next, inherited: outcome.policy };
  return decisionsActor({ ...environment, chaining: { replica: { id: 'r' } }, policySource });
}

const WANTED = {
  actors: ['requests', 'directory', 'devices', 'kill-list', deciding],
  policy: LISTED,
} as const;

async function mayPush({ ask }: BackendReplica, type: string, id: string): Promise<string> {
  const resource = { type: 'Repository', id: 'payments' };
  const request = canonicalRequest({ principal: { type, id }, action: 'push', resource });
  const caller = { type: 'gateway', id: 'gw' } as const;
  const { decision, reasons } = await decide(ask, { request, caller });
  return decision === 'allow' ? 'yes' : reasons.join();
}

const REASON = { reason: 'a release' };
const BOSS = { by: adminParty('boss'), roles: ['approver'], ...REASON } as const;

async function grant({ ask }: BackendReplica, user: string): Promise<string> {
  const item = { kind: 'repository', item: 'payments' };
  const result = await ask(requests).create({ user, by: userParty(user), ...item, ...REASON });
  await ask(requests).approve({ id: result.request.id, ...BOSS });
  return result.request.id;
}

onEachBackend('policies see a grant while it is active', WANTED, async (one, two, t) => {
  const { ask } = one;
  const { token } = await ask(devices).mintToken({
    user: 'ann',
    ttlSeconds: 60,
    by: adminParty('boss'),
  });
  const enrolled = await ask(devices).enroll({
    tokenDigest: digestOf(token),
    name: 'laptop',
    platform: 'linux',
  });
  const annsPrincipals = [
    ['User', 'Ann'],
    ['Agent', 'helper'],
    ['Device', enrolled.device.id],
  ] as const;
  const assertDecisions = async (expected: string): Promise<void> => {
    for (const replica of [one, two]) {
      for (const [type, id] of annsPrincipals)
        t.equal(await mayPush(replica, type, id), expected, type);
      for (const id of ['builder', 'lost']) {
        t.equal(await mayPush(replica, 'Agent', id), 'no_policy_permits', id);
      }
      t.equal(await mayPush(replica, 'User', 'eve'), 'yes', 'halos.yaml grants it permanently');
    }
  };
  await assertDecisions('no_policy_permits');
  const first = await grant(one, 'ann');
  await assertDecisions('yes');
  await two.ask(requests).end({ id: first, ...BOSS });
  await assertDecisions('no_policy_permits');

  await grant(two, 'ann');
  await assertDecisions('yes');
  await one.pass(3_600_000);
  await assertDecisions('no_policy_permits');

  await grant(two, 'ann');
  await assertDecisions('yes');
  const left = { user: 'ann', reason: 'she left', by: adminParty('boss') };
  await one.ask(directory).deprovision(left);
  t.equal(await mayPush(two, 'User', 'ann'), 'deprovisioned:user/ann');
  t.equal(await ask(requests).endedOf('ann'), 1);
  await one.ask(directory).reinstate(left);
  await assertDecisions('no_policy_permits');
  await until('all three ends are recorded', async () => {
    const kinds = (await one.recorded()).filter(({ kind }) => kind === 'access-request.ended');
    return kinds.length === 3;
  });
  t.equal(await ask(requests).endedOf('ann'), 1, 'it is still counted');
});
