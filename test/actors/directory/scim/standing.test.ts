/** User access after SCIM renames, deletions and creations, on both backends. */
import t from 'tap';
import { devices } from '#actors/devices/contract.js';
import { directory } from '#actors/directory/contract.js';
import type { PersonChange } from '#actors/directory/scim/http/parse-user.js';
import { digestOf } from '#identity/secrets.js';
import type { Ask } from '#runtime/actors/contract.js';
import { isFailure } from '#runtime/failure.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '#test/fixtures/keep-alive.js';
import { matches } from '#test/fixtures/match.js';
import { codeOf } from '#test/fixtures/replicas/device-replica.js';
import { onEachBackend } from '#test/fixtures/replicas/each-backend.js';

keepAlive(t);

const WANTED = { actors: ['devices', 'directory', 'kill-list'] } as const;
const BY = { type: 'directory-service', id: 'okta' };
const ROOT = { by: adminParty('root') };

/** Enrolls a device. The returned function authenticates it: 'in' or the error code. */
async function enroll(ask: Ask, user: string): Promise<(ask: Ask) => Promise<string>> {
  const { token } = await ask(devices).mintToken({ user, ttlSeconds: 60, ...ROOT });
  const shape = { name: 'laptop', platform: 'linux' };
  const { credential } = await ask(devices).enroll({ tokenDigest: digestOf(token), ...shape });
  return (other) =>
    new Promise((resolve) => {
      other(devices).authenticate(digestOf(credential), {
        answered: (answer) => resolve(isFailure(answer) ? answer.failure : 'in'),
      });
    });
}

let ids = 0;

function create(ask: Ask, userName: string): Promise<{ id: string; active: boolean }> {
  ids += 1;
  const person = { userName, attributes: '{}' };
  return ask(directory).createPerson({ id: `id-${ids}`, person, by: BY });
}

function change(ask: Ask, id: string, changes: PersonChange): Promise<{ active: boolean }> {
  return ask(directory).changePerson({ id, change: changes, by: BY });
}

onEachBackend('a rename deprovisions the old user name', WANTED, async (one, two, t) => {
  const { id } = await create(one.ask, 'ann');
  const old = await enroll(one.ask, 'ann');
  await change(one.ask, id, { userName: 'ANN' });
  t.equal(await old(two.ask), 'in', 'names are case-insensitive');
  matches(t, await change(two.ask, id, { userName: 'ann.lee' }), { active: true });
  t.equal(await old(one.ask), 'device_revoked', 'a rename revokes old credentials');
  t.equal(await codeOf(enroll(one.ask, 'ann')), 'user_inactive');
  const renewed = await enroll(one.ask, 'ann.lee');
  t.equal(await renewed(two.ask), 'in');

  await change(one.ask, id, { active: false });
  t.equal(await renewed(two.ask), 'device_revoked', 'renamed, then deprovisioned');
  for (const user of ['ann', 'ann.lee']) {
    matches(t, await two.ask(directory).get(user), { active: false }, user);
  }
  t.strictNotSame((await create(two.ask, 'ann')).id, id, 'the old name can be reused');
  t.equal(await old(two.ask), 'device_revoked');
});

onEachBackend(
  'SCIM cannot restore access that an administrator revoked',
  WANTED,
  async (one, two, t) => {
    const { id } = await create(one.ask, 'ann');
    await two.ask(directory).deprovision({ user: 'ann', reason: 'stolen', ...ROOT });
    matches(t, await change(one.ask, id, { active: true }), { active: false });
    t.equal(await codeOf(create(one.ask, 'ann')), 'user_name_taken');
    matches(t, await change(one.ask, id, { userName: 'anna', active: true }), { active: false });
    t.equal(await codeOf(enroll(two.ask, 'anna')), 'user_inactive', 'also under another name');
    await one.ask(directory).deletePerson({ id, by: BY });
    matches(t, await create(one.ask, 'anna'), { active: false }, 'also when recreated');
    const back = { user: 'anna', reason: 'found', ...ROOT };
    matches(t, await two.ask(directory).reinstate(back), { active: true });
    t.equal(await (await enroll(two.ask, 'anna'))(one.ask), 'in');
  },
);

onEachBackend('a deactivated user returns under the same ID', WANTED, async (one, two, t) => {
  const { id } = await create(one.ask, 'ann');
  const old = await enroll(one.ask, 'ann');
  t.equal(await codeOf(create(two.ask, 'Ann')), 'user_name_taken');
  await change(one.ask, id, { active: false });
  matches(t, await create(two.ask, 'Ann'), { id, active: true }, 'an Okta reassignment');
  t.equal(await old(one.ask), 'device_revoked', 'old devices stay revoked');
  await one.ask(directory).deletePerson({ id, by: BY });
  t.equal(await codeOf(two.ask(directory).getPerson(id)), 'directory_entry_not_found');
  const again = await create(two.ask, 'ann');
  t.strictNotSame(again.id, id, 'a deleted user gets a new ID');
  matches(t, await one.ask(directory).get('ann'), { active: true, generation: 2 });
});
