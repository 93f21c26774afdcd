/** Which files the runner reports as too expensive for the quick suite. */
import t from 'tap';
import { matches } from '../fixtures/match.js';
import { runFixtures } from './fixtures/run-fixtures.js';
import { filesAboveLimit, REFERENCE_MULTIPLE_MAX } from './quick-limit.js';
import { plainReport } from './report.js';
import { hasPassed } from './run-job.js';
import { ALWAYS_QUICK, SLOW } from './slow-files.js';

t.test('the limit grows with the median time of the reference workload', async (t) => {
  const files = [
    { name: 'within.test.js', cpuSeconds: REFERENCE_MULTIPLE_MAX },
    { name: 'above.test.js', cpuSeconds: 2 * REFERENCE_MULTIPLE_MAX },
  ];
  t.strictSame(filesAboveLimit(files, [0.1, 30, 1]), [
    { name: 'above.test.js', multiple: 2 * REFERENCE_MULTIPLE_MAX },
  ]);
  t.strictSame(filesAboveLimit(files, [2, 2, 2]), [], 'a slower machine reports nothing');
});

t.test('the limit spares other suites, and the files that must stay quick', async (t) => {
  const names = [...SLOW, ...ALWAYS_QUICK, 'a.system.test.js', 'a.long.test.js'];
  const files = names.map((name) => ({ name, cpuSeconds: 2 * REFERENCE_MULTIPLE_MAX }));
  t.strictSame(filesAboveLimit(files, [1]), []);
});

t.test('a file above the limit is listed, and still passes', async (t) => {
  const measured = await runFixtures(t, ['passing']);
  t.ok(measured.referenceSeconds > 0);
  const cpuSeconds = 1_000 * measured.referenceSeconds;
  const result = { ...measured, files: measured.files.map((file) => ({ ...file, cpuSeconds })) };
  const output = plainReport.end({ jobs: [result.job], results: [result], leftovers: 0 });
  matches(t, output, /slow-files\.ts:\n +1000 {2}runner\/fixtures\/passing\.js\n/);
  matches(t, output, /^files: 1 passed, 0 failed$/m);
  t.ok(hasPassed(result));
});
