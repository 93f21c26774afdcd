/** The active policy while its directory changes, disappears or becomes invalid. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { decisionsActor } from '#actors/decisions/actor.js';
import { policyFacts } from '#actors/decisions/metrics.js';
import {
  type ArchivedPolicy,
  archivePolicy,
  indexWith,
  POLICY_INDEX,
} from '#actors/decisions/policy-history.js';
import { PolicyWatch, policyPool } from '#apps/server/policy/policy-watch.js';
import { policyDigest } from '#policy/validation/check-policy.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { silentLog } from '#runtime/log/log.js';
import { seededRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { testRecorder } from '../../fixtures/audit/test-recorder.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { HALOS, POLICIES, policyFiles } from '../../fixtures/policy-files.js';
import { until } from '../../fixtures/postgres/stores.js';
import { decisionCall, openDecidingReplicas } from '../../fixtures/replicas/decision-replica.js';
import { manualClock } from '../../fixtures/replicas/device-replica.js';
import { ModelDatabase } from '../../simulation/model/model-database.js';
import { ModelStore } from '../../simulation/model/model-store.js';

keepAlive(t);

t.test('the last valid policy stays active whatever happens to its directory', async (t) => {
  const { one, two, swap, swapInvalid: spoil, restore } = await openDecidingReplicas(t);
  const assertStillDecides = async (what: string): Promise<void> => {
    t.equal((await one.decisions.decide(decisionCall())).decision, 'allow', what);
    const rejected = await two.decisions.decide(
      decisionCall({ principal: { type: 'User', id: 'u' } }),
    );
    t.strictSame(rejected.reasons, ['no_policy_permits'], what);
  };
  matches(t, await spoil(undefined), { issues: [{ file: '.', code: 'file_invalid' }] });
  await assertStillDecides('without a directory');
  await restore();
  await assertStillDecides('after a restore from backup');
  matches(t, await spoil([]), { issues: [{ file: 'schema.cedarschema' }, { file: '*.cedar' }] });
  await assertStillDecides('with an empty one');
  const half = POLICIES.slice(0, POLICIES.length / 2);
  matches(t, await spoil(policyFiles({ 'agents.cedar': half })), { issues: [{ code: 'syntax' }] });
  await assertStillDecides('with half a file');
  const deep = `permit (principal is User, action, resource) 
when { ${'('.repeat(3_000)}true${')'.repeat(3_000)} };`;
  matches(t, await spoil(policyFiles({ 'x.cedar': deep })), { issues: [{ code: 'too_deep' }] });
  await assertStillDecides('with nesting that would crash the engine');
  await swap(policyFiles());
  await assertStillDecides('when it is back');
  await swap(policyFiles({ 'x.cedar': '\nforbid (principal in Team::"gone", action, resource);' }));
  const issue = { code: 'entity_unnamed', file: 'x.cedar', line: 2 };
  matches(t, one.log.lines.at(-1), { level: 'warn', issue }, 'the active policy has a warning');
});

t.test('settings are shared at the moment when their policy becomes active', async (t) => {
  const files = Object.fromEntries(policyFiles().map(({ name, text }) => [name, text]));
  const shared: string[] = [];
  // By this wall clock the files are old, so they are loaded at once.
  const later = { ...systemClock, wallMs: () => Date.now() + 60_000 };
  const policySource = new PolicyWatch(t.testdir(files), later, policyPool(), silentLog, {
    last: undefined,
    retain: ({ digest }) => shared.push(digest),
  });
  const clock = manualClock();
  const random = seededRandom(1);
  const store = new ModelStore(new ModelDatabase(clock, random), {});
  const common = { store, clock, random, log: silentLog, evidence: testRecorder };
  const actor = decisionsActor({ ...common, chaining: { replica: { id: 'r' } }, policySource });
  const host = new ActorHost([actor], { ...common, onExhausted: () => undefined });
  t.teardown(() => host.close().then(() => Promise.all([policySource.close(), store.close()])));
  await host.open();
  const active = () => policyFacts(host.snapshots())?.digest;
  await until('the policy is active', () => typeof active() === 'string');
  t.strictSame(shared, [active()]);
});

t.test('while policies are swapped, each decision names the one that made it', async (t) => {
  const { one, two, swap } = await openDecidingReplicas(t);
  const named = (id: string): string => POLICIES.replace('agents-call-tools', id);
  let swapping = true;
  const outcomes = new Set<string>();
  const loops = [one, two, one, two].map(async ({ decisions }) => {
    while (swapping) {
      const { decision, reasons } = await decisions.decide(decisionCall());
      outcomes.add(`${decision}: ${reasons.join()}`);
      // The model store responds immediately, which would starve timers.
      await setImmediate();
    }
  });
  for (const id of ['one', 'two', 'three']) {
    await swap(policyFiles({ 'agents.cedar': named(id) }));
    await until('it decides', () => outcomes.has(`allow: ${id}`));
  }
  swapping = false;
  await Promise.all(loops);
  const ids = ['agents-call-tools', 'one', 'three', 'two'];
  t.strictSame(
    [...outcomes].sort(),
    ids.map((id) => `allow: ${id}`),
  );
  const digests = new Map(
    ids.map((id) => [id, policyDigest(policyFiles({ 'agents.cedar': named(id) }))]),
  );
  for (const { acts } of [one, two]) {
    const accepted = new Set<unknown>();
    for (const { kind, data } of acts) {
      if (kind === 'policy.accepted') {
        accepted.add(data['digest']);
        continue;
      }
      const { policy, reasons } = data as { policy: string; reasons: string[] };
      if (policy !== digests.get(reasons[0] ?? '')) return t.fail('wrong policy digest');
      if (!accepted.has(policy)) return t.fail('decided before the policy was audited');
    }
    t.equal(accepted.size, ids.length);
  }
});

t.test('an accepted policy is found by its digest on any replica after a change', async (t) => {
  const { one, two, swap } = await openDecidingReplicas(t);
  const first = policyFiles();
  const other = policyFiles({ 'halos.yaml': `${HALOS}  - { type: Agent, id: new }\n` });
  await swap(other);
  for (const files of [first, other]) {
    t.strictSame(await two.decisions.policy(policyDigest(files)), files);
  }
  t.equal(await one.decisions.policy('0'.repeat(64)), null);
  const [accepted] = one.acts.filter(({ kind }) => kind === 'policy.accepted');
  matches(t, accepted?.data, { digest: policyDigest(first), replica: 'r1' });
});

t.test('the policy archive is bounded and evicts the least recently accepted', (t) => {
  const policy = (id: number, characters = 1): ArchivedPolicy => {
    return { digest: `d${id}`, characters, atMs: id };
  };
  let index: readonly ArchivedPolicy[] = [];
  for (let id = 0; id < 2_000; id += 1) ({ index } = indexWith(index, policy(id)));
  const again = indexWith(index, policy(0));
  t.strictSame([again.index.length, again.index[0], again.forgotten], [2_000, policy(0), []]);
  const more = indexWith(again.index, policy(2_000));
  t.strictSame([more.index.length, more.forgotten], [2_000, [policy(1)]]);
  const large = indexWith(more.index, policy(2_001, 32 * 1024 * 1024 - 3));
  t.strictSame([large.index.length, large.forgotten.length], [4, 1_997]);
  t.end();
});

t.test('an evicted policy is deleted from storage', async (t) => {
  const store = new ModelStore(new ModelDatabase(manualClock(), seededRandom(1)), {});
  const keep = async (digest: string, packed: string): Promise<void> => {
    const position = await store.position();
    await store.commit({ streams: [], position, documents: [POLICY_INDEX] }, (locked) => {
      const unit = new OpenUnitOfWork(locked, testRecorder);
      archivePolicy(unit, digest, packed);
      return unit.changes();
    });
  };
  const kept = async (): Promise<string[]> =>
    (await store.listDocuments('policy', '', 10)).map(({ id }) => id);
  await keep('d1', 'x'.repeat(32 * 1024 * 1024));
  t.strictSame(await kept(), ['d1']);
  await keep('d2', 'x');
  t.strictSame(await kept(), ['d2']);
});
