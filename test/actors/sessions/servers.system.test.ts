/** Sessions on real servers: an acknowledged end of a session applies on every replica. */
import t from 'tap';
import { checkSession, type LoadUser, seedSessions } from '#load/data/sessions.js';
import { READ_LEASE_MS } from '#runtime/streams/freshness.js';
import { type HaloCluster, startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import { afterOutage, type HaloServer, pause } from '../../fixtures/programs/halo-server.js';

let halo: HaloCluster;
let people: LoadUser[];
t.before(async () => {
  halo = await startHaloCluster(2);
  const [, databaseUrlFile = ''] = halo.storage(halo.database.ownerUrl);
  people = await seedSessions({ backend: 'postgres', databaseUrlFile }, 8);
});
t.teardown(() => halo.stop());

/** The user, or the error code. */
async function userOrError(server: HaloServer, { secret }: LoadUser): Promise<string> {
  const response = await checkSession(server.url, secret);
  const { session, code } = (await response.json()) as { session?: { user: string }; code: string };
  return session?.user ?? code;
}

t.test('no replica accepts a session after its end is acknowledged', async (t) => {
  const [one, two] = halo.servers as [HaloServer, HaloServer];
  const ends: [code: string, end: (person: LoadUser) => Promise<{ status: number }>][] = [
    ['session_over', ({ id }) => one.admin('POST', '/api/v1/sessions/revoke', { sessionId: id })],
    ['session_over', ({ user }) => one.admin('POST', '/api/v1/sessions/revoke', { user })],
    [
      'session_over',
      ({ user }) => one.admin('POST', `/api/v1/users/${user}/deprovision`, { reason: 'left' }),
    ],
    [
      'user_killed',
      ({ user }) => one.admin('PUT', `/api/v1/kill-list/user/${user}`, { reason: 'incident' }),
    ],
  ];
  for (const [index, person] of people.entries()) {
    const [code, end] = ends[index % ends.length]!;
    let hasEnded = false;
    const late: string[] = [];
    // Repeated, so that the HTTP threads cache the session.
    const poll = async (server: HaloServer): Promise<void> => {
      for (let times = 0; times < 10 || !hasEnded; times += 1) {
        const beganAfter = hasEnded;
        const who = await userOrError(server, person);
        if (beganAfter) late.push(who);
        else if (who !== person.user && who !== code) t.fail(who);
      }
      late.push(await userOrError(server, person));
    };
    const pollers = [poll(one), poll(two), poll(two)];
    for (let times = 0; times < 5; times += 1) t.equal(await userOrError(two, person), person.user);
    t.equal((await end(person)).status, 200);
    hasEnded = true;
    await Promise.all(pollers);
    t.strictSame([...new Set(late)], [code], person.user);
  }
});

t.test('a database outage signs no user out', async (t) => {
  const [one] = halo.servers as [HaloServer];
  const person = people[3]!;
  await one.admin('DELETE', `/api/v1/kill-list/user/${person.user}`);
  t.equal(await userOrError(one, person), person.user);
  halo.cluster.server.pause();
  const responses = [await checkSession(one.url, person.secret)];
  // A cached authentication stays valid until its read lease expires.
  await pause(2 * READ_LEASE_MS);
  responses.push(await checkSession(one.url, person.secret));
  halo.cluster.server.resume();
  const last = responses.at(-1);
  t.equal(last?.status, 503);
  for (const { status, headers } of responses) {
    t.not(status, 401);
    t.equal(headers.get('set-cookie'), null);
  }
  const { headers } = await afterOutage(() => checkSession(one.url, person.secret));
  t.equal(headers.get('x-halo-user'), person.user, 'they are still signed in');
});
