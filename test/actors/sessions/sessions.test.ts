/** Creating and ending sessions across replicas, on both backends. */
import t from 'tap';
import { directory } from '#actors/directory/contract.js';
import { killList } from '#actors/kill-list/contract.js';
import { sessionsActor } from '#actors/sessions/actor.js';
import {
  type ProviderSession,
  type SignIn,
  sessions,
  unpackPerson,
} from '#actors/sessions/contract.js';
import { useKvKey } from '#actors/sessions/last-use.js';
import { rolesFile } from '#actors/sessions/settings.js';
import { digestOf } from '#identity/secrets.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import type { Ask } from '#runtime/actors/contract.js';
import { isFailure } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import { seededRandom } from '#runtime/random.js';
import type { Store } from '#storage/store.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { testRecorder } from '../../fixtures/audit/test-recorder.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { settingsOf } from '../../fixtures/policy-settings.js';
import { until } from '../../fixtures/postgres/stores.js';
import { codeOf, manualClock } from '../../fixtures/replicas/device-replica.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';
import { ModelDatabase } from '../../simulation/model/model-database.js';
import { ModelStore } from '../../simulation/model/model-store.js';

keepAlive(t);

const HOUR_MS = 3_600_000;
const ISSUER = 'https://id.example';
const WANTED = {
  actors: ['sessions', 'directory', 'kill-list'],
  policy: { 'roles.yaml': 'admin: {groups: [ops]}\nviewer: {users: [" Ann"], groups: [ops, all]}' },
} as const;

let attempts = 0;

function attempt(more: Partial<SignIn> = {}): SignIn {
  attempts += 1;
  const times = { idleMs: 2 * HOUR_MS, maxMs: 12 * HOUR_MS };
  const own = { user: 'ann', groups: ['ops'], attempt: `attempt ${attempts}` };
  return { ...own, ...times, withNeighbors: false, ...more };
}

function from(more: Partial<ProviderSession> = {}): { provider: ProviderSession } {
  const own = { issuer: ISSUER, subject: 'sub-ann', session: 'sid-1', issuedAtMs: 1_000 };
  return { provider: { ...own, sealedIdToken: 'sealed', ...more } };
}

/** The user's name, or the error code. */
async function userOrError(ask: Ask, secret: string): Promise<string> {
  return new Promise((resolve) => {
    ask(sessions).authenticate(digestOf(secret), {
      answered: (answer) =>
        resolve(isFailure(answer) ? answer.failure : unpackPerson(answer as string).user),
    });
  });
}

onEachBackend(
  'a session and its roles are visible on every replica',
  WANTED,
  async (one, two, t) => {
    const {
      session,
      secret,
      siblingSecret = '',
    } = await one.ask(sessions).signIn(attempt({ withNeighbors: true }));
    const known = await two.ask(sessions).authenticate(digestOf(secret));
    const person = { id: session.id, user: 'ann', groups: ['ops'], roles: ['viewer', 'admin'] };
    t.strictSame(unpackPerson(known), { ...person, isNeighbor: false });
    const neighbor = await two.ask(sessions).authenticate(digestOf(siblingSecret));
    t.strictSame(unpackPerson(neighbor), { ...person, isNeighbor: true });
    t.equal(await userOrError(two.ask, 'halo_session_unknown'), 'session_over');

    const other = await one.another({ 'roles.yaml': 'auditor: {groups: [ops]}' });
    const there = await other.ask(sessions).authenticate(digestOf(secret));
    t.strictSame(unpackPerson(there).roles, ['auditor'], 'roles follow the active settings');

    const kill = { kind: 'user', id: 'ann', reason: 'incident', by: adminParty('root') };
    await two.ask(killList).kill(kill);
    t.equal(await userOrError(one.ask, secret), 'user_killed');
    await two.ask(killList).lift(kill);
    t.equal(await userOrError(one.ask, secret), 'ann');
  },
);

onEachBackend('a deprovisioned user is signed out permanently', WANTED, async (one, two, t) => {
  const reason = { user: 'ann', reason: 'she left', by: adminParty('root') };
  const before = await one.ask(sessions).signIn(attempt());
  const bob = await one.ask(sessions).signIn(attempt({ user: 'bob' }));
  // Each racing sign-in must be rejected, or its session ended.
  const racing = Array.from({ length: 20 }, (_, index) =>
    (index % 2 === 0 ? one : two)
      .ask(sessions)
      .signIn(attempt())
      .then(({ secret }) => secret)
      .catch((error: { code: string }) => error.code),
  );
  await two.ask(directory).deprovision(reason);
  const raced = await Promise.all(racing);
  for (const { ask } of [one, two]) {
    for (const secret of [before.secret, ...raced])
      t.equal(await userOrError(ask, secret), 'session_over');
    t.equal(await userOrError(ask, bob.secret), 'bob');
    t.equal(await codeOf(ask(sessions).signIn(attempt())), 'user_inactive');
  }
  const got = raced.filter((secret) => secret !== 'user_inactive').length;
  t.equal(await one.ask(sessions).endedOf('ann'), 1 + got);
  await one.ask(directory).reinstate(reason);
  t.equal(await userOrError(two.ask, before.secret), 'session_over', 'old sessions stay invalid');
  const back = await two.ask(sessions).signIn(attempt());
  t.equal(await userOrError(one.ask, back.secret), 'ann');
});

onEachBackend('sessions are ended one by one, or all of a user', WANTED, async (one, two, t) => {
  const first = await one.ask(sessions).signIn(attempt(from()));
  const second = await two.ask(sessions).signIn(attempt());
  const third = await one.ask(sessions).signIn(attempt());
  const out = await two.ask(sessions).signOut({ digests: [digestOf(first.secret)] });
  t.strictSame(out, { sealedIdToken: 'sealed' });
  t.strictSame(
    await one.ask(sessions).signOut({ digests: [digestOf(first.secret)] }),
    {},
    'idempotent',
  );
  t.equal(await userOrError(one.ask, first.secret), 'session_over');

  const { id } = second.session;
  const not = one.ask(sessions).revoke({ id, by: adminParty('root'), ofUser: 'bob' });
  t.equal(await codeOf(not), 'session_not_found');
  matches(t, await one.ask(sessions).revoke({ id, by: adminParty('root') }), { revoked: 1 });
  t.equal(
    await codeOf(two.ask(sessions).revoke({ id, by: adminParty('root') })),
    'session_not_found',
  );
  t.equal(await userOrError(two.ask, second.secret), 'session_over');

  await two.ask(directory).signOut({ user: 'ann', by: adminParty('root') });
  t.equal(await one.ask(sessions).signedOutOf('ann'), 1);
  t.equal(await userOrError(one.ask, third.secret), 'session_over');
  const again = await one.ask(sessions).signIn(attempt());
  t.equal(await userOrError(two.ask, again.secret), 'ann', 'a new sign-in works');
  const kinds = (await one.recorded()).map(({ kind, data }) => data['how'] ?? kind);
  const ended = ['signed-out', 'revoked', 'user.signed-out', 'session.started'];
  t.strictSame(kinds.slice(-4), ended);
});

onEachBackend(
  'a user’s oldest session ends when the limit is exceeded',
  WANTED,
  async (one, two, t) => {
    const oldest = await one.ask(sessions).signIn(attempt());
    await one.pass(1_000);
    const others = Array.from({ length: 99 }, () => one.ask(sessions).signIn(attempt()));
    const [next] = await Promise.all(others);
    t.equal(await userOrError(two.ask, oldest.secret), 'ann', '100 sessions are allowed');
    const newest = await two.ask(sessions).signIn(attempt());
    t.equal(await userOrError(one.ask, oldest.secret), 'session_over');
    for (const { secret = '' } of [next ?? {}, newest])
      t.equal(await userOrError(one.ask, secret), 'ann');
  },
);

onEachBackend('one sign-in attempt creates one session', WANTED, async (one, two, t) => {
  const same = attempt();
  const codes = await Promise.all(
    [one, two, one, two].map(({ ask }) => codeOf(ask(sessions).signIn(same))),
  );
  const used = Array.from({ length: 3 }, () => 'login_state_invalid');
  t.strictSame(codes.sort(), [...used, 'resolved']);
  t.equal((await one.ask(sessions).list({ limit: 10, after: 0 })).items.length, 1);
});

onEachBackend(
  'a sign-out at the provider ends the matching sessions',
  WANTED,
  async (one, two, t) => {
    const here = await one.ask(sessions).signIn(attempt(from()));
    const elsewhere = await one.ask(sessions).signIn(attempt(from({ session: 'sid-2' })));
    const bySession = { issuer: ISSUER, session: 'sid-1', issuedAtMs: 0 };
    matches(t, await two.ask(sessions).signOutByProvider(bySession), { revoked: 1 });
    t.equal(await userOrError(one.ask, here.secret), 'session_over');
    t.equal(await userOrError(one.ask, elsewhere.secret), 'ann');
    const late = one.ask(sessions).signIn(attempt(from({ issuedAtMs: 9_000 })));
    t.equal(await codeOf(late), 'login_state_invalid', 'also for a sign-in in progress');

    const byPerson = { issuer: ISSUER, subject: 'sub-ann', issuedAtMs: 2_000 };
    const newer = await two
      .ask(sessions)
      .signIn(attempt(from({ session: 's3', issuedAtMs: 2_001 })));
    matches(t, await two.ask(sessions).signOutByProvider(byPerson), { revoked: 1 });
    t.equal(await userOrError(one.ask, elsewhere.secret), 'session_over');
    t.equal(await userOrError(one.ask, newer.secret), 'ann', 'a newer session stays valid');
    const older = two.ask(sessions).signIn(attempt(from({ session: 's4', issuedAtMs: 2_000 })));
    t.equal(await codeOf(older), 'login_state_invalid');
  },
);

onEachBackend('an idle session expires, and its slot is reused', WANTED, async (one, two, t) => {
  const { secret, session } = await one.ask(sessions).signIn(attempt());
  const idle = await one.ask(sessions).signIn(attempt());
  for (const past of [1.5, 3]) {
    await one.pass(1.5 * HOUR_MS);
    t.equal(await userOrError(two.ask, secret), 'ann', `used after ${past} hours`);
    await written(two.store, session.id, past * HOUR_MS + session.signedInAtMs);
  }
  t.equal(await userOrError(one.ask, secret), 'ann', 'use on another replica counts');
  t.equal(await userOrError(one.ask, idle.secret), 'session_over');
  const [listed, ...more] = (await one.ask(sessions).list({ limit: 10, after: 0 })).items;
  t.equal(more.length, 0, 'it is not listed');
  t.ok((listed?.lastUsedAtMs ?? 0) - session.signedInAtMs > 2.9 * HOUR_MS);

  for (let hours = 3; hours < 12; hours += 1) {
    await one.pass(HOUR_MS);
    if (hours < 11) t.equal(await userOrError(two.ask, secret), 'ann');
  }
  t.equal(await userOrError(two.ask, secret), 'session_over', 'at its maximum age');
  await one.pass(25 * HOUR_MS);
  const next = await two.ask(sessions).signIn(attempt());
  t.equal(await userOrError(one.ask, next.secret), 'ann');
  const keys = new Set<string | null>();
  await one.store.replay(['sessions'], (records) => {
    for (const { key } of records) keys.add(key);
  });
  t.equal(keys.size, 2, 'a slot is reused a day after expiry');
});

/** Waits until the session's last use is stored for the other replicas. */
async function written(store: Store, id: string, sinceMs: number): Promise<void> {
  const key = useKvKey(id);
  await until('the use is written', async () => {
    return Number((await store.kv.get([key])).get(key)?.value ?? 0) >= sinceMs;
  });
}

t.test('HTTP threads are notified when the role settings change', async (t) => {
  const clock = manualClock();
  const random = seededRandom(1);
  const store = new ModelStore(new ModelDatabase(clock, random));
  const settings = settingsOf({});
  const common = { store, clock, random, log: silentLog };
  const actor = sessionsActor({ ...common, evidence: testRecorder, settings });
  const host = new ActorHost([actor], { ...common, onExhausted: () => undefined });
  t.teardown(() => host.close());
  const broadcasts: unknown[] = [];
  host.subscribe({
    postMessage: (message) => {
      if (message.type === 'publish') broadcasts.push(message.message);
    },
  });
  await host.open();
  settings.accept({ digest: 'another', files: { 'roles.yaml': { ...rolesFile.absent } } });
  await until('the broadcast', () => broadcasts.length > 0);
  t.strictSame(broadcasts, [{ credentials: 'all' }], 'cached roles are invalidated');
});
