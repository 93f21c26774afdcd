/** SCIM groups apply to signed-in users immediately, on every replica. */
import t from 'tap';
import { directory } from '#actors/directory/contract.js';
import { sessions, unpackPerson } from '#actors/sessions/contract.js';
import { digestOf } from '#identity/secrets.js';
import type { Ask } from '#runtime/actors/contract.js';
import { isFailure } from '#runtime/failure.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { onEachBackend } from '#test/fixtures/replicas/each-backend.js';

keepAlive(t);

const HOUR_MS = 3_600_000;
const BY = { type: 'directory-service', id: 'okta' };
const WANTED = {
  actors: ['sessions', 'directory'],
  policy: { 'roles.yaml': 'admin: {groups: [ops, 5c1e]}\nviewer: {groups: [staff]}' },
} as const;

/** Returns the session's `groups > roles`, or the error code. */
function groupsAndRoles(ask: Ask, secret: string): Promise<string> {
  return new Promise((resolve) => {
    ask(sessions).authenticate(digestOf(secret), {
      answered: (answer) => {
        if (isFailure(answer)) return resolve(answer.failure);
        const { groups, roles } = unpackPerson(answer as string);
        resolve(`${[...groups].sort().join()} > ${roles.join()}`);
      },
    });
  });
}

let attempts = 0;

async function signIn(ask: Ask, groups: readonly string[]): Promise<string> {
  attempts += 1;
  const times = { idleMs: HOUR_MS, maxMs: 12 * HOUR_MS, withNeighbors: false };
  const { secret } = await ask(sessions).signIn({
    user: 'ann',
    groups,
    attempt: `attempt ${attempts}`,
    ...times,
  });
  return secret;
}

onEachBackend(
  'SCIM membership overrides sign-in claims for the groups that SCIM manages',
  WANTED,
  async (one, two, t) => {
    const service = one.ask(directory);
    const secret = await signIn(one.ask, ['ops', 'staff', '5c1e']);
    const assertOnBoth = async (expected: string, why: string): Promise<void> => {
      for (const { ask } of [two, one]) t.equal(await groupsAndRoles(ask, secret), expected, why);
    };
    await assertOnBoth('5c1e,ops,staff > viewer,admin', 'from the claims');
    const person = { userName: 'Ann', attributes: '{}' };
    const ann = await service.createPerson({ id: 'ann-1', person, by: BY });
    await assertOnBoth('5c1e,ops,staff > viewer,admin', 'no group is known yet');

    const made = { group: { displayName: 'ops', externalId: '5c1e' }, withMembers: true, by: BY };
    const group = await service.createGroup({ id: 'ops-1', ...made });
    await assertOnBoth('staff > viewer', 'SCIM has the group under both names, with no members');
    const members = (op: 'add' | 'remove') =>
      service.changeGroup({
        id: group.id,
        withMembers: false,
        by: BY,
        change: { members: [{ op, ids: [ann.id] }] },
      });
    await members('add');
    await assertOnBoth('5c1e,ops,staff > viewer,admin', 'added to the group');
    t.strictSame((await two.ask(directory).get('ann')).groups, ['ops']);
    await members('remove');
    await assertOnBoth('staff > viewer', 'removed');

    await service.deleteGroup({ id: group.id, by: BY });
    await assertOnBoth('staff > viewer', 'old claims do not restore membership');
    await one.pass(1_000);
    const later = await signIn(two.ask, ['ops']);
    t.equal(await groupsAndRoles(one.ask, later), 'ops > admin', 'claims of a new session apply');

    await service.createGroup({ id: 'ops-2', ...made });
    await two.ask(directory).changeGroup({
      id: 'ops-2',
      withMembers: false,
      by: BY,
      change: {
        displayName: 'operations',
        externalId: null,
        members: [{ op: 'add', ids: ['ann-1'] }],
      },
    });
    t.equal(await groupsAndRoles(one.ask, later), 'operations > ', 'roles follow the new name');
    const fresh = await one.another();
    t.equal(await groupsAndRoles(fresh.ask, later), 'operations > ', 'also after a replay');
    t.equal(await groupsAndRoles(fresh.ask, secret), 'operations,staff > viewer');
  },
);
