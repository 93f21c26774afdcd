/** The runner's output for real processes that pass, fail and exit early. */
import t from 'tap';
import { containing, matches } from '../fixtures/match.js';
import { runFixtures } from './fixtures/run-fixtures.js';
import { plainReport, type Report, tapReport } from './report.js';
import { hasPassed, type JobResult } from './run-job.js';

function print(report: Report, result: JobResult): string {
  const jobs = [result.job];
  const end = report.end({ jobs, results: [result], leftovers: 0 });
  return report.start(jobs) + report.job(result, 1) + end;
}

t.test('the runner prints a line per file, failures in full, and the totals', async (t) => {
  const result = await runFixtures(t, ['passing', 'failing'], { ROUNDS: '3' });
  t.notOk(hasPassed(result));
  const output = print(plainReport, result);
  matches(t, output, /^ok +1 .* runner\/fixtures\/passing\.js\n +skipped: needs a program\n/m);
  matches(t, output, /^FAILED +2 .* runner\/fixtures\/failing\.js$/m);
  matches(t, output, /# Subtest: a failed test\n +not ok 2 - a failed assertion\n/);
  matches(t, output, /first line\s+ok 1 - text that resembles TAP\s+last line/);
  t.notMatch(output, /^ *(ok \d|# Subtest:).* a passed /m);
  matches(t, output, /^To repeat: ROUNDS=3 SEED=42 npm test -- runner\/fixtures\/failing\.js$/m);
  matches(t, output, /\nfiles: 1 passed, 1 failed\ntests: 2 passed, 1 failed, 1 skipped\n$/);

  const tap = print(tapReport, result);
  matches(t, tap, /^TAP version 14\n1\.\.1\n# Subtest: a job\n/);
  matches(t, tap, /^ +ok 1 - a passed assertion$/m);
  matches(t, tap, /^not ok 1 - a job$/m);
  matches(t, tap, /\n# tests: 2 passed, 1 failed, 1 skipped\n$/);
});

t.test('a file that exits its process fails, and the later ones are reported', async (t) => {
  const result = await runFixtures(t, ['exiting', 'passing']);
  t.notOk(hasPassed(result));
  const output = print(plainReport, result);
  matches(t, output, /^FAILED +runner\/fixtures\/exiting\.js\nnot run +runner\/fixtures\/passing/m);
  matches(t, output, containing('the last words'));
  matches(t, output, /^files: 0 passed, 1 failed, 1 not run$/m);
});

t.test('a process that fails after its tests have passed fails all of its files', async (t) => {
  const result = await runFixtures(t, ['passing', 'late-error']);
  t.notOk(hasPassed(result));
  const output = print(plainReport, result);
  matches(t, output, containing('an error after the last test'));
  matches(t, output, /^To repeat: npm test -- \S+\/passing\.js \S+\/late-error\.js$/m);
  matches(t, output, /^files: 0 passed, 2 failed$/m);
});
