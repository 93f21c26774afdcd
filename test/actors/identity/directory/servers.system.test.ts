/** Deprovisioning on real servers: under races, with an older release, and with kill -9. */
import { mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Browser } from '../../../fixtures/http/browser.js';
import { IdentityProvider } from '../../../fixtures/http/identity-provider.js';
import { scimAt } from '../../../fixtures/http/scim-client.js';
import { type HaloCluster, startHaloCluster } from '../../../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer } from '../../../fixtures/programs/halo-server.js';
import { buildBeforeDirectory } from '../../../server/fixtures/older-build.js';

/** The number of enrollments, and of sign-ins. */
const CONCURRENCY = 50;
const CLIENTS = 6;
/** Far longer than the one second after which pending revocations are written. */
const SOON_MS = 15_000;
const AHEAD_BY_A_MINUTE = { HALO_CLOCK_OFFSET_MS: '60000', HALO_TEST_CLOCK: 'true' };

const HOME = 'https://halo.example.com';
const SCIM_TOKEN = 'halo_scim_of-a-test-with-40-characters-0000';

let halo: HaloCluster;
let provider: IdentityProvider;
let extra: readonly string[];
t.before(async () => {
  const claims = (account: string) => ({ email: account, email_verified: true, groups: ['ops'] });
  provider = await IdentityProvider.start({ origin: HOME, claims });
  const folder = t.testdir();
  const tokenFile = join(folder, 'scim-tokens');
  writeFileSync(tokenFile, SCIM_TOKEN);
  extra = [...provider.serverOptions(folder), '--scim-token-file', tokenFile];
  halo = await startHaloCluster(1, {}, extra);
});
t.teardown(() => Promise.all([halo.stop(), provider.stop()]));

function act(on: HaloServer, verb: string, user: string): Promise<{ status: number; json: any }> {
  return on.admin('POST', `/api/v1/users/${user}/${verb}`, { reason: 'as a test wants it' });
}

// Runs first: failed attempts in the other tests would block this address for a minute.
t.test(
  'a release that predates the directory rejects a deprovisioned user’s devices',
  async (t) => {
    const [newer] = halo.servers as [HaloServer];
    const { installation } = halo;
    const program = buildBeforeDirectory();
    const older = await HaloServer.start(installation, halo.storage(), [], program);
    t.teardown(() => older.stop('SIGKILL'));
    const user = 'carl';
    const devices = [await newer.enroll(user), await older.enroll(user)];
    const mint = () => older.admin('POST', '/api/v1/enrollment-tokens', { user });
    const enrollWith = ({ json }: { json: any }) =>
      older.call('POST', '/api/v1/enroll', {
        body: { token: json.token, name: 'laptop', platform: 'linux' },
      });
    const unspent = await mint();
    await act(newer, 'deprovision', user);
    for (const { credential } of devices) {
      t.equal(await newer.authenticate(credential), 'device_revoked');
      await eventually(
        async () => (await older.authenticate(credential)) === 'device_revoked',
        SOON_MS,
      );
    }
    t.equal((await enrollWith(unspent)).status, 401, 'an earlier token is also void');
    await enrollWith(await mint());
    const path = `/api/v1/devices?user=${user}`;
    await eventually(async () => {
      const { json } = await older.admin('GET', path);
      return json.items.length === 3 && json.items.every((one: any) => one.revokedAt !== undefined);
    }, SOON_MS);

    await act(newer, 'reinstate', user);
    const renewed = await older.enroll(user);
    const rotated = await newer.enroll(user);
    const { json } = await older.admin('POST', `/api/v1/devices/${rotated.id}/rotate`, {});
    const fresh = await halo.add();
    for (const { credential } of [renewed, rotated, json]) {
      for (const server of [newer, older, fresh]) {
        t.equal(await server.authenticate(credential), 'in', 'its credentials are valid');
      }
    }
  },
);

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
  const [first] = halo.servers as [HaloServer];
  const { installation } = halo;
  const ahead = HaloServer.spawn(installation, halo.storage(), extra, undefined, AHEAD_BY_A_MINUTE);
  t.teardown(() => ahead.stop('SIGKILL'));
  await ahead.ready();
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
        t.same([...new Set(codes)].sort(), ['device_revoked', 'session_over'], `${user}, ${when}`);
      }
    };
    await assertNoneAllowed(`${got.length} devices and sessions`);
    const { ended } = (await first.admin('GET', `/api/v1/users/${user}`)).json;
    t.equal(ended.devices + ended.sessions, got.length);
    t.equal((await act(ahead, 'reinstate', user)).json.active, true);
    await assertNoneAllowed('reinstated');
    t.equal(await ahead.authenticate((await first.enroll(user)).credential), 'in');
    const [again] = await signIns(ahead, user);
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

/** The concatenated contents of a directory's files. */
function textOf(folder: string): string {
  const names = readdirSync(folder, { recursive: true, withFileTypes: true });
  const files = names.filter((entry) => entry.isFile());
  return files.map(({ path, name }) => readFileSync(join(path, name), 'utf8')).join('\n');
}

for (const backend of ['files', 'PostgreSQL']) {
  t.test(`after kill -9, devices not yet revoked are still rejected: ${backend}`, async (t) => {
    const { installation, database } = halo;
    const folder = mkdtempSync(join(installation.directory, 'data-'));
    const storage = backend === 'files' ? ['--data-dir', folder] : halo.storage();
    const stored = async (): Promise<string> => {
      if (backend === 'files') return textOf(folder);
      const rows = await database.sql(`SELECT key FROM halo_journal WHERE stream = 'devices'`);
      return rows.map(({ key }) => String(key)).join('\n');
    };
    // On PostgreSQL, other replicas would write the revocations.
    await Promise.all(halo.servers.splice(0).map((server) => server.stop()));
    let wasBetween = false;
    for (let round = 0; round < 5 && !wasBetween; round += 1) {
      const user = `dora-${round}`;
      const killed = await HaloServer.start(installation, storage);
      t.teardown(() => killed.stop('SIGKILL'));
      const device = await killed.enroll(user);
      // Repeated, so that the HTTP thread caches the device.
      for (let time = 0; time < 3; time += 1) {
        t.equal(await killed.authenticate(device.credential), 'in');
      }
      t.equal((await act(killed, 'deprovision', user)).json.ended.devices, 1);
      t.equal(await killed.authenticate(device.credential), 'device_revoked');
      await killed.stop('SIGKILL');
      wasBetween = !(await stored()).includes(`revoked/${device.id}`);
      const next = await HaloServer.start(installation, storage);
      t.teardown(() => next.stop('SIGKILL'));
      t.equal(await next.authenticate(device.credential), 'device_revoked');
      await eventually(async () => (await stored()).includes(`revoked/${device.id}`), SOON_MS);
      await next.stop();
    }
    t.ok(wasBetween, 'it was killed between the two commits');
  });
}
