/** Reports and posture in the fleet actor, on two replicas of each backend. */
import root from 'tap';
import { devices } from '#actors/devices/contract.js';
import { directory } from '#actors/directory/contract.js';
import { type FleetEnvironment, fleetActor } from '#actors/fleet/actor.js';
import { fleet, type ListFleetDevices } from '#actors/fleet/contract.js';
import type { StoredPointer } from '#actors/fleet/pointer/record.js';
import { FLEET_STREAM, pointerRecord } from '#actors/fleet/state.js';
import { killList } from '#actors/kill-list/contract.js';
import { isCacheable } from '#identity/auth-cache.js';
import { digestOf } from '#identity/secrets.js';
import { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { BAD, GOOD, HINT, POSTURE_YAML } from '../../fixtures/fleet.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches, rejectsWith } from '../../fixtures/match.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';

keepAlive(root);

const MINUTE_MS = 60_000;
const by = adminParty('root');
const WANTED = {
  actors: ['devices', 'directory', 'kill-list', 'fleet'],
  policy: { 'posture.yaml': POSTURE_YAML },
} as const;

interface Enrolled {
  readonly id: string;
  readonly digest: string;
}

async function enroll(
  { ask }: BackendReplica,
  user = 'ann',
  platform = 'linux',
): Promise<Enrolled> {
  const { token } = await ask(devices).mintToken({ user, ttlSeconds: 3_600, by });
  const enrolled = await ask(devices).enroll({
    tokenDigest: digestOf(token),
    name: 'laptop',
    platform,
  });
  return { id: enrolled.device.id, digest: digestOf(enrolled.credential) };
}

function report({ ask }: BackendReplica, { id }: Enrolled, data: object, more: object = {}) {
  return ask(fleet).putReport({
    reporter: `device:${id}`,
    kind: 'device',
    atMs: 0,
    data: { ...data },
    ...more,
  });
}

async function postureAt({ ask }: BackendReplica, { id }: Enrolled): Promise<string> {
  const { posture, reasons } = await ask(fleet).devicePosture({ id });
  return [posture, ...reasons.map(({ code }) => code)].join(' ');
}

onEachBackend(
  'a report counts immediately on another replica, and ages from its receipt',
  WANTED,
  async (one, two, t) => {
    const device = await enroll(one);
    t.equal(await postureAt(two, device), 'unknown report_missing');
    await rejectsWith(t, two.ask(fleet).authenticate(device.digest), { code: 'posture_unknown' });
    matches(t, await report(one, device, BAD), {
      posture: 'noncompliant',
      reasons: [{ fact: 'diskEncrypted', hint: HINT }],
    });
    await rejectsWith(t, two.ask(fleet).authenticate(device.digest), {
      code: 'posture_noncompliant',
    });
    await report(one, device, GOOD, { atMs: Date.UTC(2999, 0) });
    t.ok(isCacheable(await two.ask(fleet).authenticate(device.digest)));
    matches(t, await report(one, device, BAD, { kind: 'other' }), { posture: 'compliant' });
    t.equal(await postureAt(await one.another({}), device), 'unknown no_policy');
    await one.pass(29 * MINUTE_MS);
    const nearEnd = await two
      .ask(fleet)
      .authenticate(device.digest)
      .catch(() => '');
    t.notOk(isCacheable(nearEnd), 'a result that is about to expire is not cached');
    await one.pass(MINUTE_MS);
    t.equal(await postureAt(two, device), 'unknown report_stale', 'despite the future `at`');
    await report(two, device, {});
    t.equal(await postureAt(one, device), 'unknown fact_missing');
    let records = 0;
    await one.store.replay([FLEET_STREAM], (page) => {
      records += new Set(page.map(({ key }) => key)).size;
    });
    t.equal(records, 2, 'one key per reporter and kind');
    t.notMatch(JSON.stringify(await one.recorded()), 'diskEncrypted', 'reports are not audited');
  },
);

onEachBackend(
  'kills, revocations and the worst device decide a user’s posture',
  WANTED,
  async (one, two, t) => {
    const annPosture = () => two.ask(fleet).userPosture('ann');
    matches(t, await annPosture(), { posture: 'unknown', reasons: [{ code: 'no_devices' }] });
    const good = await enroll(one);
    const silent = await enroll(one);
    const bad = await enroll(one);
    await report(one, good, GOOD);
    await report(one, bad, BAD);
    matches(t, await annPosture(), { posture: 'noncompliant', device: bad.id });
    await one.ask(devices).revoke({ id: bad.id, reason: 'lost', by });
    matches(t, await annPosture(), { posture: 'unknown', device: silent.id });
    await one.ask(devices).revoke({ id: silent.id, reason: 'lost', by });
    t.equal(await postureAt(two, silent), 'noncompliant revoked report_missing');
    matches(t, await annPosture(), { posture: 'compliant' });
    await one.ask(killList).kill({ kind: 'user', id: 'ann', reason: 'incident', by });
    t.equal(await postureAt(two, good), 'noncompliant killed');
    await rejectsWith(t, two.ask(fleet).authenticate(good.digest), { code: 'device_killed' });
    await one.ask(killList).lift({ kind: 'user', id: 'ann', by });
    t.equal(await postureAt(two, good), 'compliant');
    await one.ask(directory).deprovision({ user: 'ann', reason: 'left', by });
    t.equal(await postureAt(two, good), 'noncompliant revoked');
  },
);

const KEY = Buffer.alloc(32, 7).toString('base64url');
const withRelease = (key: string) => ({
  'posture.yaml': `maxAge: 90d
release: {url: 'https://127.0.0.1/a', channel: stable, keys: [${key}]}`,
});

onEachBackend(
  'a release is current only under a valid pointer',
  { ...WANTED, policy: withRelease(KEY) },
  async (one, two, t) => {
    const current = await enroll(one);
    const previous = await enroll(one);
    const old = await enroll(one);
    const none = await enroll(one);
    const { receivedAtMs } = await report(one, current, { releaseDigest: 'new' });
    await report(one, previous, { releaseDigest: 'previous' });
    await report(one, old, { releaseDigest: 'old' });
    await report(one, none, {});
    t.equal(await postureAt(two, current), 'unknown release_unknown');
    const untilMs = receivedAtMs + 60 * MINUTE_MS;
    const pointer: StoredPointer = {
      key: KEY,
      channel: 'stable',
      sequence: 1,
      version: '2.0',
      digest: 'new',
      acceptedAtMs: receivedAtMs,
      expiresAtMs: untilMs + 60 * MINUTE_MS,
      previous: [{ digest: 'previous', untilMs }],
    };
    const position = await one.store.replay([FLEET_STREAM], () => undefined);
    await one.store.commit({ streams: [FLEET_STREAM], position }, () => ({
      appends: [pointerRecord(pointer)],
    }));
    t.strictSame(await Promise.all([current, old, none].map((device) => postureAt(two, device))), [
      'compliant',
      'noncompliant release_outdated',
      'unknown release_unknown',
    ]);
    matches(t, await two.ask(fleet).devicePosture(previous), {
      release: 'current',
      validUntilMs: untilMs,
    });
    const rekeyed = await one.another(withRelease(Buffer.alloc(32, 8).toString('base64url')));
    t.equal(await postureAt(rekeyed, current), 'unknown release_unknown');
    await one.pass(60 * MINUTE_MS);
    t.equal(await postureAt(two, previous), 'noncompliant release_outdated');
    await one.pass(60 * MINUTE_MS);
    t.equal(await postureAt(two, current), 'unknown release_unknown');
  },
);

onEachBackend(
  'devices are counted and filtered, and replicas share the report kind limit',
  WANTED,
  async (one, two, t) => {
    const good = await enroll(one);
    const bad = await enroll(one, 'bob', 'macOS');
    const silent = await enroll(one);
    const gone = await enroll(one);
    await report(one, good, { ...GOOD, halodVersion: '1.2.0' });
    await report(one, bad, BAD);
    await one.ask(devices).revoke({ id: gone.id, reason: 'lost', by });
    const kind = 'halod.agents';
    await report(
      two,
      bad,
      { codex: 'governed', copilot: 'not_set_up', opencode: 7, 'codex.sandbox': 'unavailable' },
      { kind },
    );
    await report(two, silent, { codex: 'governed', 'codex.sandbox': 'on' }, { kind });
    matches(t, await two.ask(fleet).summary(), {
      coverage: {
        agents: [
          { agent: 'codex', governed: 2, unconfirmed: 0, notSetUp: 0, sandboxed: 1 },
          { agent: 'copilot', governed: 0, unconfirmed: 0, notSetUp: 1 },
        ],
        unreported: 1,
      },
      configured: true,
      devices: 3,
      silent: 1,
      posture: { compliant: 1, noncompliant: 1, unknown: 1 },
      platforms: [
        { name: 'linux', devices: 2 },
        { name: 'macos', devices: 1 },
      ],
      versions: [
        { name: 'unknown', devices: 2 },
        { name: '1.2.0', devices: 1 },
      ],
    });
    const filters: [Partial<ListFleetDevices>, Enrolled[], number?][] = [
      [{}, [good, bad, silent]],
      [{ posture: 'not_compliant', limit: 1 }, [bad], 2],
      [{ posture: 'not_compliant', limit: 1, after: 2 }, [silent]],
      [{ reporting: 'silent' }, [silent]],
      [{ platform: 'MACOS' }, [bad]],
      [{ version: '1.2.0' }, [good]],
      [{ user: 'ann', after: 1 }, [silent]],
      [{ prefix: 'bo' }, [bad]],
      [{ release: 'outdated' }, []],
      [{ after: 99 }, []],
      [{ coverage: 'not_set_up' }, [bad]],
      [{ coverage: 'not_set_up', agent: 'codex' }, []],
      [{ ids: [silent.id, 'dev_unknown', bad.id] }, [bad, silent]],
    ];
    for (const [filter, expected, next] of filters) {
      const page = await two.ask(fleet).devices({ limit: 10, after: 0, ...filter });
      t.strictSame(
        [page.items.map(({ id }) => id), page.next],
        [expected.map(({ id }) => id), next],
        JSON.stringify(filter),
      );
    }
    const kinds = Array.from({ length: 12 }, (_, n) =>
      report(n % 2 ? one : two, good, {}, { kind: `k${n}` }).then(
        () => 'stored',
        ({ code }) => code,
      ),
    );
    const results = await Promise.all(kinds);
    t.strictSame(results.sort(), [
      ...Array(5).fill('report_kinds_exceeded'),
      ...Array(7).fill('stored'),
    ]);
    matches(
      t,
      await report(two, good, BAD),
      { posture: 'noncompliant' },
      'a known kind is accepted',
    );
  },
);

const awaitingPolicy = (environment: object) =>
  fleetActor({ ...(environment as FleetEnvironment), settings: new AcceptedSettings(true) });

onEachBackend(
  'a thread that has not received the policy yet gives no verdict',
  { actors: ['devices', 'directory', 'kill-list', awaitingPolicy] },
  async (one, _two, t) => {
    const device = await enroll(one);
    await rejectsWith(t, one.ask(fleet).authenticate(device.digest), { code: 'policy_awaited' });
    await rejectsWith(t, one.ask(fleet).devicePosture({ id: device.id }), {
      code: 'policy_awaited',
    });
    await rejectsWith(t, one.ask(fleet).userPosture('ann'), { code: 'policy_awaited' });
  },
);

onEachBackend(
  'unchecked tool calls are audited once, whatever reports are repeated or late',
  WANTED,
  async (one, two, t) => {
    const device = await enroll(one);
    const send = (replica: BackendReplica, calls: unknown, firstAtMs = 1_000) =>
      report(replica, device, { calls, firstAtMs, lastAtMs: 9_000 }, { kind: 'halod.unchecked' });
    const listed = async () =>
      (await two.ask(fleet).devices({ limit: 1, after: 0 })).items[0]?.unchecked;
    await send(one, 3);
    await Promise.all([send(one, 5), send(two, 5)]);
    await send(two, 3);
    t.strictSame(await listed(), { calls: 5, firstAtMs: 1_000, lastAtMs: 9_000 });
    await send(one, 5);
    await send(two, 1, 8_000);
    t.equal((await listed())?.calls, 1, 'a device that has lost its count begins anew');
    await send(two, 'many');
    t.equal(await listed(), undefined);
    const outages = (await one.recorded()).filter(({ kind }) => kind === 'hook.outage');
    const data = { device: device.id, user: 'ann', lastAt: '1970-01-01T00:00:09.000Z' };
    t.strictSame(
      outages.map((record) => record.data),
      [3, 2, 1].map((calls) => ({ calls, ...data })),
    );
  },
);

onEachBackend(
  'the unchecked calls of a device that was restored from a backup are audited',
  WANTED,
  async (one, _two, t) => {
    const device = await enroll(one);
    for (const [calls, lastAtMs] of [
      [10, 2_000],
      [5, 3_000],
      [7, 4_000],
    ]) {
      await report(one, device, { calls, firstAtMs: 1_000, lastAtMs }, { kind: 'halod.unchecked' });
    }
    const outages = (await one.recorded()).filter(({ kind }) => kind === 'hook.outage');
    t.strictSame(
      outages.map(({ data }) => (data as { calls: number }).calls),
      [10, 1, 2],
    );
  },
);
