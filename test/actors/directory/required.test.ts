/** Users missing from the directory are allowed until it is required, on both backends. */
import t from 'tap';
import { devices } from '#actors/devices/contract.js';
import { directory } from '#actors/directory/contract.js';
import { sessions } from '#actors/sessions/contract.js';
import { digestOf } from '#identity/secrets.js';
import type { Ask } from '#runtime/actors/contract.js';
import { isFailure } from '#runtime/failure.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { until } from '../../fixtures/postgres/stores.js';
import { codeOf } from '../../fixtures/replicas/device-replica.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';

keepAlive(t);

const WANTED = { actors: ['devices', 'sessions', 'directory', 'kill-list'] } as const;
const BY = { type: 'directory-service', id: 'okta' };
const ROOT = { by: adminParty('root') };

/** Authenticates with a secret. Returns 'in' or the error code. */
type Check = (ask: Ask) => Promise<string>;

function checkOf(contract: typeof devices | typeof sessions, secret: string): Check {
  return (ask) =>
    new Promise((resolve) => {
      const answered = (answer: unknown): void =>
        resolve(isFailure(answer) ? answer.failure : 'in');
      ask(contract as typeof devices).authenticate(digestOf(secret), { answered });
    });
}

async function enroll(ask: Ask, user: string): Promise<Check> {
  const { token } = await ask(devices).mintToken({ user, ttlSeconds: 60, ...ROOT });
  const shape = { name: 'laptop', platform: 'linux' };
  const { credential } = await ask(devices).enroll({ tokenDigest: digestOf(token), ...shape });
  return checkOf(devices, credential);
}

onEachBackend(
  'a user who was only missing from the directory loses nothing permanently',
  WANTED,
  async (one, two, t) => {
    const danCheck = await enroll(one.ask, 'dan');
    await enroll(one.ask, 'eve');
    await one.ask(directory).require({ isRequired: true, ...ROOT });
    await one.ask(directory).signOut({ user: 'dan', ...ROOT });
    await two.ask(directory).deprovision({ user: 'eve', reason: 'she left', ...ROOT });
    const revoked = async (): Promise<number> =>
      (await one.recorded()).filter(({ kind }) => kind === 'device.revoked').length;
    // Revoking dan's device would happen in the same commit as eve's.
    await until('her device is revoked', async () => (await revoked()) > 0);
    await two.ask(directory).require({ isRequired: false, ...ROOT });
    t.equal(await danCheck(two.ask), 'in');
    t.equal(await revoked(), 1);
  },
);

let attempts = 0;

async function signIn(ask: Ask, user: string): Promise<Check> {
  attempts += 1;
  const times = { idleMs: 3_600_000, maxMs: 3_600_000, withNeighbors: false };
  const input = { user, groups: [], attempt: `attempt ${attempts}`, ...times };
  return checkOf(sessions, (await ask(sessions).signIn(input)).secret);
}

function create(ask: Ask, userName: string): Promise<unknown> {
  const person = { userName, attributes: '{}' };
  return ask(directory).createPerson({ id: `id-${userName}`, person, by: BY });
}

onEachBackend(
  'users missing from the directory are denied while it is required',
  WANTED,
  async (one, two, t) => {
    const annChecks = [await enroll(one.ask, 'ann'), await signIn(two.ask, 'ann')];
    const bobChecks = [await enroll(two.ask, 'bob'), await signIn(one.ask, 'bob')];
    await create(one.ask, 'Ann');
    const codes = async (checks: readonly Check[]): Promise<string[]> =>
      (
        await Promise.all([one, two].flatMap(({ ask }) => checks.map((check) => check(ask))))
      ).sort();
    const everywhere = (...each: string[]): string[] => [...each, ...each].sort();
    t.strictSame(
      await codes([...annChecks, ...bobChecks]),
      everywhere('in', 'in', 'in', 'in'),
      'an import revokes no user',
    );
    for (const contract of [devices, sessions] as const) {
      t.strictSame(
        await two.ask(contract).unprovisioned(),
        ['bob'],
        `${contract.name} lists unprovisioned users`,
      );
    }

    const require = (isRequired: boolean) => one.ask(directory).require({ isRequired, ...ROOT });
    await require(true);
    const out = everywhere('device_revoked', 'session_over');
    t.strictSame(await codes(bobChecks), out);
    t.strictSame(await codes(annChecks), everywhere('in', 'in'));
    for (const user of ['bob', 'somebody new']) {
      t.equal(await codeOf(enroll(two.ask, user)), 'user_inactive');
      t.equal(await codeOf(signIn(two.ask, user)), 'user_inactive');
    }
    const back = { user: 'bob', reason: 'he is needed', ...ROOT };
    t.equal(await codeOf(two.ask(directory).reinstate(back)), 'user_not_in_directory');
    t.equal((await two.ask(directory).get('bob')).active, false);
    const fresh = await one.another();
    t.equal(await bobChecks[0]!(fresh.ask), 'device_revoked', 'also after a replay');

    await require(false);
    t.strictSame(await codes(bobChecks), everywhere('in', 'in'), 'it is reversible');
    await require(true);
    await create(two.ask, 'bob');
    t.strictSame(await codes(bobChecks), out, 'provisioning restores no credential');
    const renewed = [await enroll(one.ask, 'bob'), await signIn(one.ask, 'bob')];
    t.strictSame(await codes(renewed), everywhere('in', 'in'));
  },
);
