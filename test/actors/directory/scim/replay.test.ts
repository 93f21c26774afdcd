/** After random concurrent SCIM writes, all replicas have the same state, including a new one. */
import { directory } from '#actors/directory/contract.js';
import { CodedError } from '#runtime/failure.js';
import { type BackendReplica, onEachBackend } from '#test/fixtures/replicas/each-backend.js';
import { Dice } from '#test/simulation/dice.js';

const SEED = Number(process.env['SEED'] ?? Math.floor(Math.random() * 1e9));
const ROUNDS = 60;
const CONCURRENCY = 12;
const COMPARE_EVERY = 10;
const BY = { type: 'directory-service', id: 'okta' };
const NAMES = ['ann', 'Ann', 'bob', 'eve', 'kim', 'leo', 'mia', 'Mia', 'noa', 'tom'];
const ALL = { conditions: [], skip: 0, limit: 1_000 };

/** The results of all directory queries, through every lookup path. */
async function known({ ask }: BackendReplica): Promise<unknown> {
  const client = ask(directory);
  const by = (attribute: string, equals: string) => ({
    ...ALL,
    conditions: [{ attribute, equals }],
  });
  const responses = await Promise.all([
    client.findPeople(ALL),
    client.findGroups({ ...ALL, withMembers: true }),
    ...NAMES.flatMap((name) => [
      ...['username', 'externalid', 'emails'].map((what) => client.findPeople(by(what, name))),
      client.findGroups({ ...by('displayname', name), withMembers: false }),
      client.get(name.toLowerCase()),
    ]),
  ]);
  // Members, and a user's groups, are unordered.
  const text = JSON.stringify(responses, (key, value) =>
    key === 'members' || key === 'groups'
      ? value.map((one: unknown) => JSON.stringify(one)).sort()
      : value,
  );
  return JSON.parse(text);
}

/** The existing IDs, plus a nonexistent one. */
async function idsIn({ ask }: BackendReplica): Promise<{ people: string[]; groups: string[] }> {
  const people = await ask(directory).findPeople(ALL);
  const groups = await ask(directory).findGroups({ ...ALL, withMembers: false });
  const idsOf = ({ items }: { items: readonly { id: string }[] }) => items.map(({ id }) => id);
  return { people: ['nobody', ...idsOf(people)], groups: ['nothing', ...idsOf(groups)] };
}

/** One random SCIM call, which may be rejected. */
function act(
  { ask }: BackendReplica,
  dice: Dice,
  newId: string,
  { people, groups }: { readonly people: string[]; readonly groups: string[] },
): Promise<unknown> {
  const client = ask(directory);
  const name = dice.pick(NAMES);
  const attributes = JSON.stringify({ emails: [{ value: dice.pick(NAMES) }] });
  const person = { userName: name, externalId: dice.pick(NAMES), attributes };
  // A name stays bound to its identity, so with the same few names most creations would fail.
  const userName = dice.chance(0.5) ? name : newId;
  const created = { userName, externalId: userName.toLowerCase(), attributes };
  const op = dice.pick(['add', 'remove', 'replace'] as const);
  const members = [{ op, ids: [dice.pick(people), dice.pick(people)] }];
  const group = { displayName: name, externalId: dice.pick(NAMES), members };
  const them = { id: dice.pick(people), by: BY };
  const it = { id: dice.pick(groups), withMembers: true, by: BY };
  const active = dice.chance(0.6);
  return dice.pick([
    () => client.createPerson({ id: newId, person: created, by: BY }),
    () => client.changePerson({ ...them, change: { ...person, active } }),
    () => client.changePerson({ ...them, change: { active } }),
    () => client.deletePerson(them),
    () => client.createGroup({ id: newId, group, withMembers: true, by: BY }),
    () => client.changeGroup({ ...it, change: { members } }),
    () => client.changeGroup({ ...it, change: group }),
    () => client.deleteGroup(it),
  ])();
}

const TEST = `every replica has the same directory, seed ${SEED}`;
onEachBackend(TEST, { actors: ['directory'] }, async (one, two, t) => {
  const dice = new Dice(SEED);
  // This replica is read so rarely that it misses superseded records.
  const late = await one.another();
  let done = 0;
  for (let round = 1; round <= ROUNDS; round += 1) {
    const ids = await idsIn(one);
    const acts = Array.from({ length: CONCURRENCY }, (_, at) =>
      act(dice.pick([one, two]), dice, `id-${round}-${at}`, ids),
    );
    for (const result of await Promise.allSettled(acts)) {
      if (result.status === 'fulfilled') done += 1;
      else if (!(result.reason instanceof CodedError)) throw result.reason;
    }
    if (round % COMPARE_EVERY !== 0) continue;
    const expected = await known(one);
    t.strictSame(await known(two), expected, `second replica, round ${round}`);
    t.strictSame(await known(late), expected, `late replica, round ${round}`);
    t.strictSame(await known(await one.another()), expected, `new replica, round ${round}`);
  }
  t.ok(done > ROUNDS, `${done} calls changed something`);
});
