/** The release pointer, from the registry to a device's posture, on both backends. */
import t from 'tap';
import { devices } from '#actors/devices/contract.js';
import { fleet } from '#actors/fleet/contract.js';
import { FETCH_EVERY_MS, PointerPoller } from '#actors/fleet/pointer/poller.js';
import { OutboundClient } from '#http/outbound/client.js';
import { digestOf } from '#identity/secrets.js';
import { silentLog } from '#runtime/log/log.js';
import { fastClock } from '../../fixtures/fast-clock.js';
import { matches, rejectsWith } from '../../fixtures/match.js';
import { settingsOf } from '../../fixtures/policy-settings.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import {
  badPointers,
  DAY_SECONDS,
  NOW_SECONDS,
  POINTER_KEYS,
  pointerJws,
  ReleaseRegistry,
} from '../../fixtures/release-registry.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';

const { first, second } = POINTER_KEYS;
const registry = await ReleaseRegistry.start(t);
const WANTED = { actors: ['devices', 'fleet'], policy: registry.policy() } as const;
const DAY_MS = DAY_SECONDS * 1000;

/** Makes the replica the leader. Its `fetch` returns the error code, or else the sequence. */
async function lead(replica: BackendReplica, policy = WANTED.policy) {
  const clock = fastClock(1);
  const stop = new AbortController();
  const fence = await replica.lead('controller');
  const { ask } = replica;
  const poller = new PointerPoller(
    { ask, clock, log: silentLog, outbound: new OutboundClient(), settings: settingsOf(policy) },
    { fence, signal: stop.signal, isTrusted: () => true },
  );
  const fetch = async (served: ReleaseRegistry['serves'] | Promise<string>) => {
    registry.serves = await served;
    await poller.poll();
    const status = await ask(fleet).pointer();
    return status?.error?.code ?? status?.sequence;
  };
  return { fetch, poller, clock, stop };
}

/**
 * Enrolls a device that runs this digest. Returns a function that reads its posture and release.
 */
async function deviceWith({ ask }: BackendReplica, releaseDigest: string) {
  const by = { type: 'admin', id: 'root' };
  const { token } = await ask(devices).mintToken({ user: 'ann', ttlSeconds: 600, by });
  const enrollment = { tokenDigest: digestOf(token), name: 'laptop', platform: 'linux' };
  const { id } = (await ask(devices).enroll(enrollment)).device;
  const report = { reporter: `device:${id}`, kind: 'device', atMs: 0, data: { releaseDigest } };
  await ask(fleet).putReport(report);
  return async (replica: BackendReplica): Promise<string> => {
    const { posture, release } = await replica.ask(fleet).devicePosture({ id });
    return `${posture} ${release}`;
  };
}

async function audited(replica: BackendReplica): Promise<string[]> {
  return (await replica.recorded())
    .filter(({ kind }) => kind.startsWith('release-pointer.'))
    .map(({ kind, data }) => `${kind.split('.')[1]} ${data['code'] ?? data['sequence']}`);
}

const outage: ReleaseRegistry['serves'] = (response) => void response.destroy();

onEachBackend('bad pointers are rejected, also after a failover', WANTED, async (one, two, t) => {
  const postureOn = await deviceWith(one, 'release-5');
  const bad = await badPointers();
  const old = await lead(one);
  t.equal(await old.fetch(pointerJws(5)), 5);
  for (const [code, jws] of bad) t.equal(await old.fetch(jws), code);
  const next = await lead(await two.another());
  for (const [code, jws] of [...bad, ...bad.slice(-1)]) t.equal(await next.fetch(jws), code);
  const tooLong = pointerJws(6, { exp: NOW_SECONDS + 91 * DAY_SECONDS });
  t.equal(await next.fetch(tooLong), 'lifetime_exceeded');
  await rejectsWith(t, old.fetch(pointerJws(9)), { code: 'fenced' });
  t.equal(await postureOn(two), 'compliant current');
  t.equal(await next.fetch(pointerJws(5, { iat: 1 })), 5, 'the same pointer clears the error');
  const rejected = bad.map(([code]) => `rejected ${code}`);
  t.strictSame(await audited(one), [
    'accepted 5',
    ...rejected,
    ...rejected,
    'rejected lifetime_exceeded',
  ]);

  t.equal(await next.fetch(pointerJws(6)), 6);
  t.equal(await postureOn(one), 'noncompliant outdated');
  t.equal(await next.fetch(pointerJws(7, { digest: 'release-5' })), 7, 'a rollback');
  t.equal(await postureOn(one), 'compliant current');
});

onEachBackend('a pointer outlasts an outage until it expires', WANTED, async (one, two, t) => {
  const latest = await deviceWith(one, 'release-5');
  const older = await deviceWith(one, 'release-4');
  const both = async () => [await latest(two), await older(two)];
  const { fetch } = await lead(one);
  t.equal(await fetch(outage), 'unreachable');
  t.strictSame(await both(), ['unknown unknown', 'unknown unknown']);
  matches(t, await two.ask(fleet).summary(), { pointer: { state: 'missing', channel: 'stable' } });
  const previous = [{ digest: 'release-4', until: NOW_SECONDS + DAY_SECONDS }];
  await fetch(pointerJws(5, { previous }));
  await fetch(outage);
  t.strictSame(await both(), ['compliant current', 'compliant current']);
  await one.pass(2 * DAY_MS);
  t.strictSame(await both(), ['compliant current', 'noncompliant outdated']);
  await one.pass(9 * DAY_MS);
  t.strictSame(await both(), ['unknown unknown', 'unknown unknown']);
  matches(t, await two.ask(fleet).pointer(), { state: 'expired', error: { code: 'unreachable' } });
  const replayed = pointerJws(4, { exp: NOW_SECONDS + 20 * DAY_SECONDS });
  t.equal(await fetch(replayed), 'sequence_lower', 'the sequence outlasts the pointer');
  t.strictSame(await audited(one), ['accepted 5', 'rejected sequence_lower']);
});

onEachBackend('removing a key discards only what it signed', WANTED, async (one, _two, t) => {
  const postureOn = await deviceWith(one, 'release-1000');
  const policy = registry.policy([first, second]);
  const before = await one.another(policy);
  const withBoth = await lead(before, policy);
  await withBoth.fetch(pointerJws(5));
  t.equal(await withBoth.fetch(pointerJws(5, {}, second)), 5, 'signed again with another key');
  t.equal(await withBoth.fetch(pointerJws(1_000, {}, second)), 1_000);
  t.equal(await withBoth.fetch(pointerJws(6)), 'sequence_lower', 'keys share one sequence');
  t.equal(await postureOn(one), 'unknown unknown', 'a replica without the key ignores it');

  const { fetch, clock } = await lead(one);
  t.equal(await fetch(pointerJws(4)), 'sequence_lower');
  t.equal(await postureOn(before), 'compliant current', 'a new leader’s policy may be outdated');
  clock.advance(60_000);
  await fetch(outage);
  t.equal(await postureOn(before), 'unknown unknown', 'adding the key again restores nothing');
  t.equal((await audited(one)).at(-1), 'discarded 1000');
  t.equal(await (await lead(before, policy)).fetch(pointerJws(6)), 6);
});

onEachBackend('each channel keeps its own sequence', WANTED, async (one, _two, t) => {
  await (await lead(one)).fetch(pointerJws(5));
  const policy = registry.policy([first], 'beta');
  const beta = await one.another(policy);
  matches(t, await beta.ask(fleet).pointer(), { state: 'missing' });
  t.equal(await (await lead(beta, policy)).fetch(pointerJws(1, { channel: 'beta' })), 1);

  const { fetch, poller, clock, stop } = await lead(one);
  t.equal(await fetch(pointerJws(4)), 'sequence_lower');
  const isAt = (sequence: number) => async () =>
    (await one.ask(fleet).pointer())?.sequence === sequence;
  registry.serves = await pointerJws(5);
  const running = poller.run();
  await eventually(isAt(5), 60_000);
  registry.serves = await pointerJws(6);
  clock.advance(FETCH_EVERY_MS);
  await eventually(isAt(6), 30_000, 'the next minute’s fetch');
  stop.abort();
  await running;
});
