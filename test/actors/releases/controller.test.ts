/** The controller's delay and rollbacks, and the limit and expiry of reports; both backends. */
import { releases } from '#actors/releases/contract.js';
import { Controller, type ControllerEnvironment } from '#actors/releases/controller.js';
import type { ReleaseEffects } from '#actors/releases/effects.js';
import { readTotals, rowCountKey } from '#actors/releases/report-rows.js';
import { reports } from '#actors/reports/contract.js';
import { ROWS_MAX } from '#actors/reports/state.js';
import type { ActiveTerm } from '#runtime/leases/thread-terms.js';
import { adminParty } from '#storage/writes/audit-event-kinds.js';
import { matches } from '../../fixtures/match.js';
import { settingsOf } from '../../fixtures/policy-settings.js';
import { type BackendReplica, onEachBackend } from '../../fixtures/replicas/each-backend.js';

const WANTED = { actors: ['releases', 'reports'] } as const;
const NAME = { kind: 'experiment', name: 'e' } as const;
const DAY_MS = 86_400_000;
const fileOf = (id: string, current = 'a'): string => `releases:
  - id: ${id}
    current: ${current}
    metrics: {m: {}}
    experiment: {name: e, candidate: x, share: 0.1}`;

/** Starts a term. `tick` returns each release as `id=value`. */
async function lead(one: BackendReplica) {
  const { ask, store } = one;
  const fence = await one.lead('controller');
  const logged: object[] = [];
  const log = { info: (fields: object) => logged.push(fields) };
  const environment = { ask, store, log, clock: {}, settings: {} };
  const controller = new Controller(
    environment as unknown as ControllerEnvironment,
    { kills: { round: async () => undefined } } as unknown as ReleaseEffects,
    { fence } as ActiveTerm,
  );
  const tick = async (nowMs: number, file = fileOf('r')): Promise<string> => {
    environment.clock = { monotonicMs: () => nowMs };
    environment.settings = settingsOf({ 'releases.yaml': file });
    await controller.tick();
    return (await ask(releases).configs()).map(({ id, current }) => `${id}=${current}`).join();
  };
  return { tick, fence, logged };
}

onEachBackend('a change applies after it has lasted a minute', WANTED, async (one, _two, t) => {
  const { tick, logged } = await lead(one);
  t.equal(await tick(0), 'r=a');
  await tick(1_000, fileOf('r', 'b'));
  await tick(2_000);
  t.equal(await tick(61_000, fileOf('r', 'b')), 'r=a', 'a revert restarts the delay');
  t.equal(await tick(120_999, fileOf('r', 'b')), 'r=a');
  t.equal(await tick(121_000, fileOf('r', 'b')), 'r=b');
  t.strictSame(logged, Array(2).fill({ release: 'r', delayMs: 60_000 }));
  const next = await lead(one);
  t.equal(await next.tick(200_000), 'r=b', 'a new leader with a stale checkout');
  t.equal(await next.tick(201_000, fileOf('s')), 'r=b', 'two experiments never share a name');
  t.equal(await next.tick(261_000, fileOf('s')), 's=a');
});

onEachBackend('report rows are limited, and expire after a week', WANTED, async (one, _two, t) => {
  const { tick, fence } = await lead(one);
  await tick(0);
  const arm = { count: 1, sums: { m: 0 } };
  const row = { gateway: 'g', reporter: 0, current: arm, candidate: arm };
  const put = (run: string, instance: string, sequence = 1) =>
    one.ask(reports).put({ ...row, run, instance, sequence });
  const { run } = await one.ask(releases).get(NAME);
  await Promise.all(Array.from({ length: 510 }, (_, n) => put(run, `i${n}`)));
  const body = String(ROWS_MAX - 1);
  await one.store.commit({ streams: [], position: await one.store.position(), fence }, () => ({
    documents: [{ op: 'put', ...rowCountKey(run), body, expiresAtMs: null }],
  }));
  t.ok(await put(run, 'last'));
  t.ok(await put(run, 'extra'), 'a shared row');
  t.ok(await put(run, 'last', 2), 'existing rows are still updated');

  const restart = { ...NAME, release: 'r', command: 'restart', by: adminParty('root') } as const;
  const { trial } = await one.ask(releases).command(restart);
  await put(trial.run, 'extra');
  const storedAfter = async (ms: number): Promise<number> => {
    await one.pass(ms);
    // A commit makes the actor read the new storage time.
    await one.ask(releases).command({ ...restart, command: 'pause' });
    await tick(0);
    await tick(0);
    return (await one.store.listDocuments('report', '', 1_000)).length;
  };
  t.equal(await storedAfter(6 * DAY_MS), 517);
  t.equal(await storedAfter(DAY_MS + 1_000), 3, 'only the active run remains');
});

onEachBackend('restarts beyond the row limit are counted once', WANTED, async (one, two, t) => {
  const { tick, fence } = await lead(one);
  await tick(0);
  const { run } = await one.ask(releases).get(NAME);
  await one.store.commit({ streams: [], position: await one.store.position(), fence }, () => ({
    documents: [{ op: 'put', ...rowCountKey(run), body: String(ROWS_MAX), expiresAtMs: null }],
  }));
  const put = (instance: string, sequence: number, { ask } = one) => {
    const arm = { count: sequence, sums: { m: 0 } };
    const row = { gateway: 'g', reporter: 0, current: arm, candidate: arm };
    return ask(reports).put({ ...row, run, instance, sequence });
  };
  const counted = async () => (await readTotals(one.store, run))[0]?.candidate.count;
  await put('silent', 1_000);
  for (let round = 1; round <= 6; round += 1) {
    await put('running', round);
    await Promise.all(
      Array.from({ length: 100 }, (_, n) => put(`${round}-${n}`, 1, n % 2 ? one : two)),
    );
  }
  t.notOk(await put('running', 6));
  t.equal(await counted(), 1_606);
  await put('silent', 1_001);
  await put('silent', 1_003);
  t.equal(await counted(), 1_608, 'a process whose row was evicted loses one report');
  t.equal((await one.store.listDocuments('report', '', 1_000)).length, 34);
});

onEachBackend('observations add up, once each, to a rollback', WANTED, async (one, two, t) => {
  const { tick } = await lead(one);
  await tick(0);
  const { run } = await one.ask(releases).get(NAME);
  const failed = [1, 2, 3].map((user) => ({ user, calls: 4 }));
  const report = { gateway: 'g', run, worked: [], failed, gaps: [] };
  const sent = await Promise.all(
    [one, two].map(({ ask }) => ask(reports).observe({ ...report, id: 'first' })),
  );
  t.strictSame(sent.sort(), [false, true]);
  await tick(0);
  t.equal((await one.ask(releases).get(NAME)).state, 'running');
  await two.ask(reports).observe({ ...report, id: 'second' });
  await tick(0);
  matches(t, await one.ask(releases).get(NAME), {
    state: 'rolled_back',
    reason: /3 of its 3 users/,
  });
});
