/** A replica is paused at the worst moments: just before it responds, and while it holds a lock. */
import t, { type Test } from 'tap';
import { DEVICES_STREAM } from '#actors/devices/views/state.js';
import { lockNumber } from '#storage/postgres/unit-of-work.js';
import { agentSite } from '../../fixtures/agents/site.js';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import {
  eventually,
  type HaloServer,
  newInstallation,
  pause,
} from '../../fixtures/programs/halo-server.js';
import { newGateway, proxyOf } from '../../fixtures/programs/push-cluster.js';
import { quickEnough } from '../../fixtures/quick-enough.js';

/** An allow decision older than this must not be sent. */
const STALE_AFTER_MS = 1_000;
/** Other replicas must be able to write within this time. */
const FREE_WITHIN_MS = 3_000;
const WAITED_MIN_MS = 500;
const CLIENTS = 8;
const ROUNDS = 2;
/** The window is short, so a busy machine may need several attempts. */
const ROUNDS_MAX = 30;

async function start(t: Test, options: readonly string[] = []) {
  const halo = await startHaloCluster(1, {}, options);
  t.teardown(() => halo.stop());
  const proxy = await proxyOf(halo);
  t.teardown(() => proxy.stop());
  const [other] = halo.servers as [HaloServer];
  const stopped = await halo.add([], proxy.urlOf(halo.database.url));
  return { other, stopped, proxy };
}

t.test('a replica paused between catch-up and response sends no stale allow', async (t) => {
  const { other, stopped, proxy } = await start(t);
  const late = new Set<string>();
  for (let round = 0; round < ROUNDS || (!late.has('stale') && round < ROUNDS_MAX); round += 1) {
    const device = await other.enroll();
    let isRunning = true;
    let continued = false;
    const client = async (): Promise<void> => {
      while (isRunning) {
        const code = await stopped.authenticate(device.credential);
        if (continued) late.add(code);
      }
    };
    const clients = Array.from({ length: CLIENTS }, client);
    await pause(100);
    let stoppedAtMs = 0;
    proxy.watchResponses(() => {
      if (stoppedAtMs === 0) stopped.signal('SIGSTOP');
      stoppedAtMs ||= performance.now();
      return 'pass';
    });
    await eventually(() => stoppedAtMs > 0, 30_000, 'a catch-up response');
    const path = `/api/v1/devices/${device.id}/revoke`;
    t.equal((await other.admin('POST', path, { reason: 'lost' })).status, 200);
    await pause(STALE_AFTER_MS + 200 - (performance.now() - stoppedAtMs));
    proxy.watchResponses(undefined);
    continued = true;
    stopped.signal('SIGCONT');
    await eventually(() => late.has('device_revoked'), 10_000);
    isRunning = false;
    await Promise.all(clients);
  }
  t.ok(late.has('stale'), 'the race was hit');
  t.notOk(late.has('in'), [...late].join(', '));
});

t.test('a replica paused in a commit admits only the callers that are still valid', async (t) => {
  const budgets = 'budgets: [{name: spend, unit: tokens, period: total, limit: 9, per: user}]';
  const { options } = agentSite(newInstallation().directory, { 'budgets.yaml': budgets });
  const { other, stopped, proxy } = await start(t, options);
  const { token } = await newGateway(other);
  const devices = [await other.enroll('ann'), await other.enroll('bob')];
  let committing: unknown;
  let stoppedAtMs = 0;
  proxy.watch((chunk, link) => {
    if (chunk.includes('budget-hold/') && chunk.includes('COMMIT\0')) committing ??= link;
    return 'pass';
  });
  proxy.watchResponses((_chunk, link) => {
    if (link !== committing || stoppedAtMs > 0) return 'pass';
    stopped.signal('SIGSTOP');
    stoppedAtMs = performance.now();
    return 'pass';
  });
  const admissions = devices.map(({ id, credential }) => ({
    id,
    credential,
    audience: 'halo:gateway',
    clientAddress: '192.0.2.7',
    hold: { model: 'small', amounts: { tokens: 5 } },
  }));
  const admitting = stopped.call('POST', '/api/v1/admissions', { token, body: { admissions } });
  await eventually(() => stoppedAtMs > 0, 30_000, 'the commit');
  await other.admin('POST', `/api/v1/devices/${devices[0]!.id}/revoke`, { reason: 'lost' });
  await pause(STALE_AFTER_MS + 200 - (performance.now() - stoppedAtMs));
  stopped.signal('SIGCONT');
  const results: { code?: string; admitted: boolean }[] = (await admitting).json.admissions;
  t.strictSame(
    results.map(({ admitted, code }) => admitted || code),
    ['device_revoked', true],
  );
  const heldBy = async (user: string): Promise<number> =>
    (await other.admin('GET', `/api/v1/budgets/spend?explain=${user}`)).json.held;
  await eventually(async () => (await heldBy('ann')) === 0, 10_000, 'the release');
  t.equal(await heldBy('bob'), 5);
});

t.test('a replica paused with a stream lock blocks others for under three seconds', async (t) => {
  await quickEnough(t, FREE_WITHIN_MS, 'the other one wrote', async () => {
    const tookMs = await stopWithLock(t, await start(t));
    t.ok(tookMs >= WAITED_MIN_MS, `waited for the lock: ${tookMs} ms`);
    return tookMs;
  });
});

/** Returns the time from the pause until the other replica could write. */
async function stopWithLock(
  t: Test,
  { other, stopped, proxy }: Awaited<ReturnType<typeof start>>,
): Promise<number> {
  const device = await stopped.enroll();
  const kept = await other.enroll();
  let holding: unknown;
  let stoppedAtMs = 0;
  // Match this lock only: another transaction may be appending the enrollments' audit events.
  const lock = `pg_advisory_xact_lock(${lockNumber(DEVICES_STREAM)})`;
  proxy.watch((chunk, link) => {
    if (chunk.includes(lock)) holding ??= link;
    return 'pass';
  });
  proxy.watchResponses((_chunk, link) => {
    if (link !== holding || stoppedAtMs > 0) return 'pass';
    stopped.signal('SIGSTOP');
    stoppedAtMs = performance.now();
    return 'pass';
  });
  const path = `/api/v1/devices/${device.id}/revoke`;
  const revoking = stopped.admin('POST', path, { reason: 'lost' });
  await eventually(() => stoppedAtMs > 0, 30_000, 'the lock');
  let isFree = false;
  const enrolling = other.enroll().finally(() => {
    isFree = true;
  });
  const [enrolled] = await Promise.all([
    enrolling,
    ...Array.from({ length: 10 }, async () => {
      t.equal(await other.authenticate(kept.credential), 'in');
      t.notOk(isFree, 'reads do not wait for the lock');
    }),
  ]);
  const tookMs = Math.round(performance.now() - stoppedAtMs);
  proxy.watch(undefined);
  proxy.watchResponses(undefined);
  proxy.heal();
  stopped.signal('SIGCONT');
  const { status, json } = await revoking;
  t.ok(status === 200 || status === 503, `the stopped replica returned ${status} ${json.code}`);
  await eventually(async () => (await stopped.authenticate(enrolled.credential)) === 'in', 10_000);
  const codes = await Promise.all(
    [other, stopped].map((server) => server.authenticate(device.credential)),
  );
  const expected = status === 200 ? 'device_revoked' : codes[0]!;
  t.strictSame(codes, [expected, expected], 'both replicas agree');
  t.equal((await stopped.admin('POST', path, { reason: 'lost' })).status, 200);
  t.equal(await other.authenticate(device.credential), 'device_revoked');
  return tookMs;
}
