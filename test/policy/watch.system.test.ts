/** Watching a policy directory: when a change applies, and that validation blocks no decision. */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { fingerprintPolicyDirectory } from '#apps/server/policy/policy-directory.js';
import { type CheckDirectory, checkDirectory } from '#apps/server/policy/policy-tasks.js';
import { PolicyWatch, policyPool } from '#apps/server/policy/policy-watch.js';
import type { PolicyOutcome } from '#policy/policy.js';
import { type CheckedPolicy, checkPolicy, policyDigest } from '#policy/validation/check-policy.js';
import type { PolicyFile } from '#policy/validation/issue.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import { type Clock, systemClock } from '#runtime/time/clock.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { matches } from '../fixtures/match.js';
import { POLICIES, policyFiles } from '../fixtures/policy-files.js';
import { quickEnough } from '../fixtures/quick-enough.js';

keepAlive(t);

const REST_MS = 2_000;
const LATER_MS = 60_000;

interface Watched {
  readonly path: string;
  readonly watch: PolicyWatch;
  /** Advances the monotonic clock and polls. By the wall clock, the files are always new. */
  lookAfter(ms: number): Promise<PolicyOutcome | undefined>;
  write(files: readonly PolicyFile[]): void;
}

function watched(t: Test, pool: CpuPool, changes: Partial<Clock> = {}): Watched {
  const path = join(t.testdir(), 'policy');
  mkdirSync(path);
  let nowMs = 0;
  const clock = { ...systemClock, wallMs: () => 0, monotonicMs: () => nowMs, ...changes };
  const watch = new PolicyWatch(path, clock, pool);
  t.teardown(() => watch.close());
  return {
    path,
    watch,
    lookAfter: (ms) => {
      nowMs += ms;
      return watch.next();
    },
    write: (files) => {
      for (const { name, text } of files) writeFileSync(join(path, name), text);
    },
  };
}

function manyEntities(): PolicyFile[] {
  const lines = Array.from(
    { length: 10_000 },
    (_, i) => `  - { type: Agent, id: a${i}, attrs: { team: t }, owner: { user: u${i} } }`,
  );
  return policyFiles({ 'halos.yaml': `version: 1\nprincipals:\n${lines.join('\n')}\n` });
}

t.test('validating 10,000 entities does not block the deciding thread', async (t) => {
  const files = manyEntities();
  const startedMs = performance.now();
  checkPolicy(files);
  const checkMs = performance.now() - startedMs;
  await quickEnough(t, checkMs / 4, 'the longest that the thread was held up', async () => {
    const { lookAfter: pollAfter, write } = watched(t, policyPool());
    write(files);
    t.equal(await pollAfter(0), undefined);
    let isLooking = true;
    let longestMs = 0;
    const turns = (async () => {
      for (let lastMs = performance.now(); isLooking;) {
        await new Promise((resolve) => setImmediate(resolve));
        const nowMs = performance.now();
        longestMs = Math.max(longestMs, nowMs - lastMs);
        lastMs = nowMs;
      }
    })();
    const outcome = await pollAfter(REST_MS);
    await new Promise((resolve) => setImmediate(resolve));
    isLooking = false;
    await turns;
    t.ok(outcome?.policy?.isOwn({ type: 'Agent', id: 'a9999' }, { id: 'd', user: 'u9999' }));
    t.strictSame(outcome?.policy?.ownersOf({ type: 'Agent', id: 'a7' }).users, ['u7']);
    return longestMs;
  });
});

t.test('files are loaded only after they and any temporary copies stop changing', async (t) => {
  const { path, lookAfter: pollAfter, write } = watched(t, policyPool());
  write(policyFiles({ 'halos.yaml': undefined }));
  t.equal(await pollAfter(0), undefined, 'the files are new');
  t.equal(await pollAfter(REST_MS - 1), undefined, 'too early');
  const copy = join(path, '.halos.yaml.x7Yz');
  writeFileSync(copy, 'version: 1\n');
  t.equal(await pollAfter(1), undefined, 'rsync starts another file');
  writeFileSync(copy, 'version: 1\nresources: []\n');
  t.equal(await pollAfter(REST_MS), undefined, 'rsync continues');
  rmSync(copy);
  write(policyFiles());
  t.equal(await pollAfter(REST_MS), undefined, 'rsync renames the file');
  t.equal((await pollAfter(REST_MS))?.policy?.approvalTtlMs, 1_800_000, 'the copy is complete');
  t.equal(await pollAfter(REST_MS), undefined, 'reported once');
  writeFileSync(join(path, 'agents.cedar'), '');
  t.equal(await pollAfter(0), undefined);
  matches(t, await pollAfter(REST_MS), {
    policy: undefined,
    issues: [{ code: 'file_invalid', file: 'agents.cedar', message: /empty/ }],
  });
  write(policyFiles());
  t.equal(await pollAfter(0), undefined);
  t.ok((await pollAfter(REST_MS))?.policy, 'the previous policy is accepted again');
  write([{ name: 'forbids.CEDAR', text: 'forbid (principal, action, resource);' }]);
  t.equal(await pollAfter(0), undefined);
  matches(t, await pollAfter(REST_MS), {
    policy: undefined,
    issues: [{ file: 'forbids.CEDAR', message: /move it to forbids\.cedar$/ }],
  });
});

t.test('old files are accepted at the first poll after start-up', async (t) => {
  const wallMs = (): number => Math.ceil(writtenAtMs) + REST_MS;
  const { lookAfter: pollAfter, path, write } = watched(t, policyPool(), { wallMs });
  write(policyFiles());
  const { writtenAtMs } = await fingerprintPolicyDirectory(path);
  t.ok((await pollAfter(0))?.policy);
});

t.test('a directory that changes while it is read is not loaded', async (t) => {
  const { path, write } = watched(t, policyPool());
  write(policyFiles());
  const { stamp } = await fingerprintPolicyDirectory(path);
  t.ok((await checkDirectory({ path, stamp }))?.ready);
  write(policyFiles({ 'agents.cedar': `${POLICIES}// More.\n` }));
  t.equal(await checkDirectory({ path, stamp }), undefined);
});

t.test('a stopped worker pool is reported as the reason, and retried later', async (t) => {
  const stopped = policyPool();
  await stopped.close();
  const working = policyPool();
  t.teardown(() => working.close());
  let pool = stopped;
  const changing: CpuPool = {
    run: (...task) => pool.run(...task),
    close: async () => undefined,
  };
  const { lookAfter: pollAfter, write } = watched(t, changing);
  write(policyFiles());
  await pollAfter(0);
  const message = /^the policy could not be validated: ./;
  matches(t, await pollAfter(REST_MS), { policy: undefined, issues: [{ file: '.', message }] });
  pool = working;
  t.equal(await pollAfter(LATER_MS - 1), undefined, 'not twice a second');
  t.ok((await pollAfter(1))?.policy);
});

t.test('a validation that times out is aborted, and the next policy is validated', async (t) => {
  let deadlineMs = 1;
  const schedule: Clock['schedule'] = (run) => systemClock.schedule(run, deadlineMs);
  const { lookAfter: pollAfter, write } = watched(t, policyPool(), { schedule });
  write(manyEntities());
  await pollAfter(0);
  const message = 'the policy could not be validated: validation timed out';
  matches(t, await pollAfter(REST_MS), { policy: undefined, issues: [{ message }] });
  deadlineMs = LATER_MS;
  write(policyFiles());
  await pollAfter(0);
  t.ok((await pollAfter(REST_MS))?.policy);
});

/** Validates in this thread, and counts how often. `change` alters each result. */
function countingPool(change = (checked: CheckedPolicy | undefined, _run: number) => checked) {
  const runs: Promise<unknown>[] = [];
  const pool: CpuPool = {
    run: (_, input) => {
      const run = runs.length;
      runs.push(checkDirectory(input as CheckDirectory).then((checked) => change(checked, run)));
      return runs[run] as Promise<never>;
    },
    close: async () => undefined,
  };
  return { pool, runs };
}

const withRule = (rule: string) => policyFiles({ 'agents.cedar': `${POLICIES}${rule}\n` });

t.test('an edit is validated during the pause, and loaded only after it', async (t) => {
  const { pool, runs } = countingPool();
  const { lookAfter: pollAfter, write } = watched(t, pool);
  write(policyFiles());
  await pollAfter(0);
  t.ok(await runs[0], 'validation has ended');
  t.equal(await pollAfter(REST_MS - 1), undefined);
  t.ok((await pollAfter(1))?.policy);
  t.equal(runs.length, 1);
});

t.test('an early validation of other content is discarded', async (t) => {
  // A write within the resolution of the timestamps has this effect.
  const earlier = checkPolicy(withRule('// Earlier.'));
  const { pool } = countingPool((checked, run) => (run === 0 ? earlier : checked));
  const { lookAfter: pollAfter, write } = watched(t, pool);
  write(policyFiles());
  await pollAfter(0);
  t.equal((await pollAfter(REST_MS))?.policy?.digest, policyDigest(policyFiles()));
});

t.test('the server’s own edit is loaded immediately, if it is the only change', async (t) => {
  const { pool, runs } = countingPool();
  const { watch, lookAfter: pollAfter, write } = watched(t, pool);
  const adopt = (before: PolicyFile[], after: PolicyFile[]) =>
    watch.adopt({ before: policyDigest(before), checked: checkPolicy(after) });
  write(policyFiles());
  await pollAfter(0);
  await pollAfter(REST_MS);
  const saved = withRule('// Saved.');
  write(withRule('// By hand.'));
  t.equal(await adopt(policyFiles(), saved), undefined, 'another change has followed');
  write(saved);
  t.equal(await adopt(withRule('// Half copied.'), saved), undefined, 'another change came first');
  t.equal((await adopt(policyFiles(), saved))?.policy?.digest, policyDigest(saved));
  t.strictSame([await pollAfter(0), await pollAfter(REST_MS)], [undefined, undefined]);
  t.equal(runs.length, 1, 'it is not validated again');
});
