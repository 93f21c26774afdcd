/** Exceptions to rules, on both backends. */
import t from 'tap';
import { decide, listDenied } from '#actors/decisions/decision-flow.js';
import { directory } from '#actors/directory/contract.js';
import { killList } from '#actors/kill-list/contract.js';
import { requests } from '#actors/requests/contract.js';
import { requestsFile } from '#actors/requests/settings.js';
import type { SettingsEnvironment, StorageEnvironment } from '#storage/writes/actor-parts.js';
import { adminParty, userParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches, rejectsWith } from '../../fixtures/match.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';
import { BASE, deciding, hookInput, policyOf, rule } from './fixtures/hook-calls.js';

keepAlive(t);

const RULES = [
  rule('no-npm', 'forbid', 'npm'),
  rule('no-tokens', 'forbid', 'npm', 'context.args.contains("token")'),
  rule('approve', 'approval', 'unlisted'),
  rule('confirm', 'confirm', 'unlisted', 'context.args.contains("-f")'),
].join('');
const OFFERS = [
  ...['no-npm', 'approve', 'confirm'].map((item) => ({ kind: 'rule-exception', item })),
  { kind: 'role', item: 'admin' },
];
const BOSS = { by: adminParty('boss'), reason: 'a test' };

function withOffers(environment: StorageEnvironment) {
  const { offers } = (environment as SettingsEnvironment).settings.of(requestsFile);
  const listed = JSON.stringify({ requests: offers });
  return deciding(environment, policyOf({ ...BASE, 'own.cedar': RULES, 'requests.yaml': listed }));
}

const WANTED = {
  actors: ['requests', 'directory', 'kill-list', withOffers],
  policy: { 'requests.yaml': JSON.stringify({ requests: OFFERS }) },
} as const;

const run = ({ ask }: BackendReplica, line: string, user = 'ann') =>
  decide(ask, hookInput(user, line));

async function grant({ ask }: BackendReplica, item: string, more: object = {}): Promise<string> {
  return (await ask(requests).grantException({ user: 'ann', item, ...BOSS, ...more })).request.id;
}

onEachBackend('an exception lifts one rule for one user', WANTED, async (one, two, t) => {
  matches(t, await run(two, 'npm publish'), { decision: 'deny', exceptable: 'no-npm' });
  t.equal((await run(two, 'npm token')).exceptable, undefined, 'another rule would still stop it');
  const agent = { actor: 'claude-code', actors: ['claude-code'], depth: 0, scope: [] };
  const workload = await decide(two.ask, {
    request: hookInput('ann', 'npm').request,
    caller: { type: 'gateway', id: 'edge' },
    credential: { caller: { agent: agent.actor, chain: agent.actors }, agent },
  });
  t.strictSame([workload.reasons, workload.exceptable], [['no-npm'], undefined], 'it has no user');
  const npm = `exception:no-npm:${await grant(one, 'no-npm')}`;
  matches(t, await run(two, 'ls; npm publish'), { decision: 'allow', reasons: ['work', npm] });
  matches(t, (await one.recorded()).at(-1)?.data, {
    reasons: ['work', npm],
    arguments: { command: 'ls; npm publish' },
  });
  matches(t, await run(two, 'ls'), { reasons: ['work'] });
  matches(t, await run(two, 'npm publish', 'bob'), { decision: 'deny' });
  matches(t, await run(two, 'npm token'), { decision: 'deny', reasons: ['no-tokens', npm] });
  matches(t, await run(two, 'npm i; unlisted'), {
    decision: 'needs_approval',
    reasons: ['approve', npm],
  });
  const resources = [{ type: 'Program', id: 'npm' }];
  t.strictSame(await listDenied(two.ask, { ...hookInput('ann', 'npm'), resources }), []);
  t.strictSame(await listDenied(two.ask, { ...hookInput('bob', 'npm'), resources }), [0]);

  await grant(one, 'approve');
  matches(
    t,
    await run(two, 'unlisted'),
    { decision: 'allow', hook: { confirm: false } },
    'it is the only permit',
  );
  matches(t, await run(two, 'unlisted -f'), { hook: { confirm: true }, exceptable: 'confirm' });
  await grant(one, 'confirm');
  matches(t, await run(two, 'unlisted -f'), { decision: 'allow', hook: { confirm: false } });
  matches(t, await run(two, 'unlisted -f', 'bob'), { decision: 'needs_approval' });

  const unlisted = await one.another({});
  matches(t, await run(unlisted, 'npm publish'), { decision: 'deny' });
  matches(t, await unlisted.ask(requests).get({ id: npm.split(':')[2]! }), { suspended: true });
  await one.ask(killList).kill({ kind: 'user', id: 'ann', ...BOSS });
  matches(t, await run(two, 'npm publish'), { decision: 'deny', reasons: ['killed:user/ann'] });
});

onEachBackend('an exception needs a second person, and ends', WANTED, async (one, two, t) => {
  await rejectsWith(t, grant(one, 'no-npm', { by: adminParty('Ann') }), { code: 'request_own' });
  await rejectsWith(t, grant(one, 'no-tokens'), { code: 'request_not_listed' });
  await rejectsWith(t, grant(one, 'no-npm', { seconds: 3_601 }), { code: 'request_too_long' });
  t.strictSame(await one.recorded(), []);
  const access = one.ask(requests);
  const endsWith = async (cause: string, end: () => Promise<unknown>): Promise<void> => {
    t.equal((await run(two, 'npm')).decision, 'allow', `before ${cause}`);
    await end();
    t.strictSame((await run(two, 'npm')).reasons, ['no-npm'], `after ${cause}`);
  };
  const asked = await access.create({ ...BOSS, by: userParty('ann'), user: 'ann', ...OFFERS[0]! });
  t.equal(await grant(one, 'no-npm', { seconds: 600 }), asked.request.id);
  await endsWith('its time', () => one.pass(600_000));

  const role = await access.create({ ...BOSS, by: userParty('cy'), user: 'cy', ...OFFERS[3]! });
  const { id } = role.request;
  await access.approve({ id, roles: ['admin'], ...BOSS });
  await grant(one, 'no-npm', { by: userParty('cy'), temporary: { permanent: ['approver'] } });
  await endsWith('the end of the role that granted it', () => access.end({ id, ...BOSS }));

  await grant(one, 'no-npm');
  await endsWith('deprovisioning', async () => {
    await one.ask(directory).deprovision({ user: 'ann', ...BOSS });
    await one.ask(directory).reinstate({ user: 'ann', ...BOSS });
  });
});

onEachBackend('an exception does not lift the guard of secrets', WANTED, async (one, two, t) => {
  await grant(one, 'approve');
  const input = hookInput('ann', 'unlisted -f');
  const risks = [{ kind: 'rewrite', request: input.request }] as const;
  const guarded = () => decide(two.ask, { ...input, hook: { ...input.hook!, risks } });
  const asked = { hook: { confirm: true }, message: /remove a secret/ };
  const first = await guarded();
  matches(t, first, asked);
  t.strictSame(first.reasons.slice(0, 2), ['confirm', 'secret_file_rewrite']);
  t.equal(first.exceptable, undefined);
  await grant(one, 'confirm');
  matches(t, await guarded(), asked);
});
