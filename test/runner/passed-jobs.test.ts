/** Which jobs a resumed run repeats. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { matches } from '../fixtures/match.js';
import type { Job } from './jobs.js';
import { type Conditions, type RunJob, readConditions, resuming } from './passed-jobs.js';
import { plainReport } from './report.js';

const JOB: Job = { title: 'a job', files: ['a.test.js'], variables: {}, lane: 'shared' };
const CONDITIONS: Conditions = { tree: 'a tree', node: 'v24.0.0', front: 'native', variables: [] };

/** Stands in for a process whose tests pass, and which then exits with this code. */
function exitingWith(exit: number): RunJob {
  const tests = { passed: 3, failed: 0, skipped: 0 };
  return async (job) => {
    const files = job.files.map((name) => ({
      name,
      isOk: true,
      tests,
      cpuSeconds: 1,
      wallSeconds: 1,
    }));
    return { job, files, exit, tap: '', stderr: '', referenceSeconds: 1, isResumed: false };
  };
}

async function isResumed(folder: string, conditions = CONDITIONS, job = JOB): Promise<boolean> {
  const result = await resuming(folder, () => conditions, exitingWith(0))(job);
  return result.isResumed;
}

t.test('a job that has passed is not run again, and counts in the totals', async (t) => {
  const folder = t.testdir();
  t.notOk(await isResumed(folder));
  const result = await resuming(folder, () => CONDITIONS, exitingWith(1))(JOB);
  const output = plainReport.end({ jobs: [JOB], results: [result], leftovers: 0 });
  matches(t, output, /^resumed: 1 of the files passed earlier$/m);
  matches(t, output, /\nfiles: 1 passed, 0 failed\ntests: 3 passed, 0 failed, 0 skipped\n$/);
});

t.test('a job whose process failed is run again', async (t) => {
  const folder = t.testdir();
  await resuming(folder, () => CONDITIONS, exitingWith(1))(JOB);
  t.notOk(await isResumed(folder));
});

t.test('a pass counts only for the same job under the same conditions', async (t) => {
  const folder = t.testdir();
  await isResumed(folder);
  t.notOk(await isResumed(folder, { ...CONDITIONS, tree: 'another tree' }));
  t.notOk(await isResumed(folder, { ...CONDITIONS, node: 'v26.0.0' }));
  t.notOk(await isResumed(folder, { ...CONDITIONS, front: 'portable' }));
  t.notOk(await isResumed(folder, { ...CONDITIONS, variables: ['SEED=7'] }));
  t.notOk(await isResumed(folder, CONDITIONS, { ...JOB, files: ['b.test.js'] }));
  t.notOk(await isResumed(folder, CONDITIONS, { ...JOB, variables: { ROUNDS: '200' } }));
  t.ok(await isResumed(folder));
});

t.test('a pass is not recorded if the tree changed during the run', async (t) => {
  const folder = t.testdir();
  let conditions = CONDITIONS;
  const run = resuming(folder, () => conditions, exitingWith(0));
  conditions = { ...CONDITIONS, tree: 'an edited tree' };
  await run(JOB);
  t.notOk(await isResumed(folder, CONDITIONS));
  t.notOk(await isResumed(folder, conditions));
});

t.test('the conditions change with a source file or a seed, but not with output', async (t) => {
  const root = t.testdir({ src: { 'a.ts': 'one' }, '.tap': {} });
  const before = readConditions(root, {});
  t.ok(before.node.startsWith(process.version));
  writeFileSync(join(root, '.tap', 'record'), 'output');
  t.strictSame(readConditions(root, { TERM: 'xterm' }), before);
  t.strictNotSame(readConditions(root, { SEED: '7' }), before);
  const withCodex = readConditions(root, { CODEX_PROGRAM: 'one/codex' });
  t.strictNotSame(withCodex, before);
  t.strictSame(readConditions(root, { CODEX_PROGRAM: 'other/codex' }), withCodex);
  writeFileSync(join(root, 'src', 'a.ts'), 'two');
  t.strictNotSame(readConditions(root, {}), before);
});
