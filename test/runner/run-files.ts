/**
 * Runs test files one after another in this process, each as a subtest. Loading and compiling the
 * modules takes a second of CPU time, which is more than most files need for their tests.
 *
 * Arguments: the file to which results are appended, then the paths of the files below `dist/test`.
 */
import { appendFileSync } from 'node:fs';
import { resolve } from 'node:path';
import root, { type Base, type Test } from 'tap';
import { cpuSeconds } from './cpu-time.js';

export type TestCounts = Record<'passed' | 'failed' | 'skipped', number>;

/** One line of the results file. */
export interface FileResult {
  readonly name: string;
  readonly isOk: boolean;
  readonly tests: TestCounts;
  readonly cpuSeconds: number;
  readonly wallSeconds: number;
}

// The programs that tests start must use their own cache, as they do for users.
delete process.env['NODE_COMPILE_CACHE'];

const [results = '', ...names] = process.argv.slice(2);
const subtest = root.test.bind(root);
const fail = root.fail.bind(root);

/** Test files call these methods on tap's root test. They are redirected to the file's subtest. */
const REDIRECTED = [
  'test',
  'before',
  'beforeEach',
  'afterEach',
  'teardown',
  'testdir',
  'comment',
  'pass',
  'fail',
] as const;

function redirectRoot(file: Test): void {
  for (const method of REDIRECTED)
    Object.defineProperty(root, method, { configurable: true, value: file[method].bind(file) });
  Object.defineProperty(root, 'jobs', {
    configurable: true,
    set: (jobs: number) => {
      file.jobs = jobs;
    },
  });
}

/**
 * tap tracks every promise, to attribute an uncaught error to its test. That takes half of the time
 * in promise-heavy tests. Without it, such an error ends the process, which fails the running file.
 */
function stopTrackingPromises(test: Base): void {
  test.hookDomain.destroy();
  (test as Test).on('subtestAdd', stopTrackingPromises);
}

/** Counts tests rather than assertions. One that has subtests counts as those. */
function countTests(test: Test, counts: TestCounts): void {
  let hasSubtests = false;
  test.on('subtestAdd', (child) => {
    hasSubtests = true;
    countTests(child as Test, counts);
  });
  test.on('complete', ({ ok, count, skip }) => {
    counts.skipped += skip;
    if (hasSubtests || (skip > 0 && skip === count)) return;
    counts[ok ? 'passed' : 'failed'] += 1;
  });
}

const firstEnvironment = { ...process.env };

/** Libraries set variables too, which the programs of the next file must not inherit. */
function restoreEnvironment(): void {
  for (const name of Object.keys(process.env)) delete process.env[name];
  Object.assign(process.env, firstEnvironment);
}

stopTrackingPromises(root);

let before = { cpu: 0, wall: 0 };
for (const name of names) {
  const testdir = resolve('.tap', 'fixtures', `dist-test-${name.replaceAll('/', '-')}`);
  const tests = { passed: 0, failed: 0, skipped: 0 };
  const running = subtest(name, { testdir, buffered: false }, async (file) => {
    // The root test starts to track promises again with its first output, which announces a file.
    root.hook.onDestroy?.();
    countTests(file, tests);
    redirectRoot(file);
    restoreEnvironment();
    await import(`../${name}`);
  });
  await running;
  if (running.subtest?.count === 0) fail(`${name} has no tests`);
  const now = { cpu: cpuSeconds(), wall: process.uptime() };
  const result: FileResult = {
    name,
    isOk: running.subtest?.passing() === true,
    tests,
    cpuSeconds: now.cpu - before.cpu,
    wallSeconds: now.wall - before.wall,
  };
  appendFileSync(results, `${JSON.stringify(result)}\n`);
  before = now;
}
