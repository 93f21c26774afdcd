/** Deprovisioning on real servers: under races, and with kill -9. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Browser } from '../../fixtures/http/browser.js';
import { IdentityProvider } from '../../fixtures/http/identity-provider.js';
import { scimAt } from '../../fixtures/http/scim-client.js';
import { type Replicas, startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer } from '../../fixtures/programs/halo-server.js';
import { act, killBetweenCommits } from './fixtures/deprovisioning.js';

/** The number of enrollments, and of sign-ins. */
const CONCURRENCY = 50;
const CLIENTS = 6;
const SOON_MS = 30_000;
const AHEAD_BY_A_MINUTE = { HALO_CLOCK_OFFSET_MS: '60000', HALO_TEST_CLOCK: 'true' };

const HOME = 'https://halo.example.com';
const SCIM_TOKEN = 'halo_scim_of-a-test-with-40-characters-0000';

let halo: Replicas;
let provider: IdentityProvider;
t.before(async () => {
  const claims = (account: string) => ({ email: account, email_verified: true, groups: ['ops'] });
  provider = await IdentityProvider.start({ origin: HOME, claims });
  const folder = t.testdir();
  const tokenFile = join(folder, 'scim-tokens');
  writeFileSync(tokenFile, SCIM_TOKEN);
  const extra = [...provider.serverOptions(folder), '--scim-token-file', tokenFile];
  halo = await startReplicas(1, extra);
  const { installation } = halo;
  const ahead = HaloServer.spawn(installation, halo.storage(), extra, undefined, AHEAD_BY_A_MINUTE);
  halo.servers.push(ahead);
  await ahead.ready();
});
t.teardown(() => Promise.all([halo.stop(), provider.stop()]));

/** Authenticates a credential at that server. Returns 'in' or the error code. */
type Check = (server: HaloServer, query?: string) => Promise<string>;
/** One attempt to obtain a credential. Returns undefined if it was rejected. */
type Attempt = (at: HaloServer) => Promise<Check | undefined>;

async function enrollments(on: HaloServer, user: string): Promise<Attempt[]> {
  const attempt = async (): Promise<Attempt> => {
    const { json } = await on.admin('POST', '/api/v1/enrollment-tokens', { user });
    const body = { token: json.token, name: 'laptop', platform: 'linux' };
    return async (at) => {
      const enrolled = await at.call('POST', '/api/v1/enroll', { body });
      if (enrolled.status !== 201) return undefined;
      return (server) => server.authenticate(enrolled.json.credential);
    };
  };
  return Promise.all(Array.from({ length: CONCURRENCY }, attempt));
}

/** Runs sign-ins up to the provider's redirect. Each attempt delivers the callback. */
async function signIns(on: HaloServer, user: string, count = CONCURRENCY): Promise<Attempt[]> {
  provider.account = user;
  const attempt = async (): Promise<Attempt> => {
    let url = on.url;
    const browser = new Browser({ [HOME]: () => url });
    const until = `${HOME}/auth/callback`;
    const answer = await browser.open(`${HOME}/auth/login`, { until });
    return async (at) => {
      url = at.url;
      await browser.open(answer.url, { until: `${HOME}/` });
      const cookie = browser.cookiesFor(HOME);
      if (browser.cookie('__Host-halo_session') === undefined) return undefined;
      return async (server, query = '') => {
        const path = `/api/v1/auth/session${query}`;
        const { json } = await server.call('GET', path, { headers: { cookie } });
        return json.session === undefined ? json.code : 'in';
      };
    };
  };
  return Promise.all(Array.from({ length: count }, attempt));
}

t.test('credentials that race a deprovisioning fail, with clocks a minute apart', async (t) => {
  const [first, ahead] = halo.servers as [HaloServer, HaloServer];
  const service = scimAt(ahead.url, SCIM_TOKEN);
  const { json: bob } = await service('POST', '/Users', { userName: 'Bob' });
  const ways: Readonly<Record<string, () => Promise<{ readonly status: number }>>> = {
    ann: () => act(first, 'deprovision', 'ann'),
    bob: () => service('PUT', `/Users/${bob.id}`, { userName: 'Bob', active: false }),
  };
  for (const [user, deprovision] of Object.entries(ways)) {
    const devices = await enrollments(first, user);
    const sessions = await signIns(first, user);
    const attempts = devices.flatMap((device, at) => [device, sessions[at]!]).values();
    let isBlocked = false;
    const got: Check[] = [];
    const late = new Set<string>();
    const client = async (at: HaloServer): Promise<void> => {
      for (const attempt of attempts) {
        const beganAfter = isBlocked;
        const check = await attempt(at);
        if (check === undefined) continue;
        got.push(check);
        if (beganAfter) late.add(await check(at));
      }
    };
    const clients = Array.from({ length: CLIENTS }, (_, at) => client(at % 2 ? first : ahead));
    await eventually(() => got.length >= CONCURRENCY / 2, SOON_MS);
    t.equal((await deprovision()).status, 200);
    isBlocked = true;
    await Promise.all(clients);
    t.notOk(late.has('in'), `no late success: ${[...late].join()}`);
    const assertNoneAllowed = async (when: string): Promise<void> => {
      for (const server of [first, ahead]) {
        const codes = await Promise.all(got.map((check) => check(server)));
        t.strictSame(
          [...new Set(codes)].sort(),
          ['device_revoked', 'session_over'],
          `${user}, ${when}`,
        );
      }
    };
    await assertNoneAllowed(`${got.length} devices and sessions`);
    const { ended } = (await first.admin('GET', `/api/v1/users/${user}`)).json;
    t.equal(ended.devices + ended.sessions, got.length);
    t.equal((await act(ahead, 'reinstate', user)).json.active, true);
    await assertNoneAllowed('reinstated');
    t.equal(await ahead.authenticate((await first.enroll(user)).credential), 'in');
    const [again] = await signIns(ahead, user, 1);
    t.equal(await (await again?.(first))?.(ahead), 'in');
  }
});

t.test('leaving a group applies to the next request on every replica', async (t) => {
  const [first] = halo.servers as [HaloServer];
  const service = scimAt(first.url, SCIM_TOKEN);
  const [attempt] = await signIns(first, 'eve', 1);
  const check = await attempt?.(first);
  const everywhere = async (expected: string, why: string): Promise<void> => {
    // Repeated, so that the HTTP threads cache the session.
    for (let time = 0; time < 3; time += 1) {
      for (const server of halo.servers)
        t.equal(await check?.(server, '?group=ops'), expected, why);
    }
  };
  await everywhere('in', 'from the claims');
  const { json: eve } = await service('POST', '/Users', { userName: 'eve' });
  const members = [{ value: eve.id }];
  const { json: ops } = await service('POST', '/Groups', { displayName: 'ops', members });
  await everywhere('in', 'from SCIM');
  for (const [op, expected] of [
    ['remove', 'group_missing'],
    ['add', 'in'],
    ['remove', 'group_missing'],
  ] as const) {
    const Operations = [{ op, path: 'members', value: members }];
    t.equal((await service('PATCH', `/Groups/${ops.id}`, { Operations })).status, 204);
    await everywhere(expected, op);
  }
});

t.test('after kill -9, devices not yet revoked are still rejected', async (t) => {
  // Other replicas would write the revocation.
  await Promise.all(halo.servers.splice(0).map((server) => server.stop()));
  await killBetweenCommits(t, halo.installation, halo.storage(), async () => {
    const rows = await halo.database.sql(`SELECT key FROM halo_journal WHERE stream = 'devices'`);
    return rows.map(({ key }) => String(key)).join('\n');
  });
});
