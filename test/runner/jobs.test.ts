/** The files that the runner's arguments select. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { planJobs } from './jobs.js';
import { listTestFiles, readSelection } from './selection.js';
import { ALWAYS_QUICK, SLOW } from './slow-files.js';

function selected(...args: string[]): string[] {
  return [...new Set(planJobs(readSelection(args)).flatMap((job) => job.files))].sort();
}

t.test('npm test runs every basic file that is not listed as slow', async (t) => {
  const quick = selected();
  t.strictSame(selected('--slow'), SLOW.toSorted());
  t.strictSame([...quick, ...SLOW].sort(), selected('--basic'));
  t.strictSame(
    selected('--basic'),
    listTestFiles().filter((name) => !/\.(system|long|machine)\.test\.js$/.test(name)),
  );
  t.strictSame(
    ALWAYS_QUICK.filter((name) => !quick.includes(name)),
    [],
  );
});

t.test('CI runs every file that is not long or machine', async (t) => {
  const script = readFileSync('.ci/run', 'utf8');
  for (const step of ['readme', 'slow', 'system']) {
    t.match(script, new RegExp(`^test_step ${step} `, 'm'), step);
  }
  const suites = [...script.matchAll(/(?:run\.js|system_tests) (--\w+)'?$/gm)];
  const inCi = new Set([...selected(), ...suites.flatMap(([, suite]) => selected(suite!))]);
  const others = listTestFiles().filter((name) => !/\.(long|machine)\.test\.js$/.test(name));
  t.strictSame(
    others.filter((name) => !inCi.has(name)),
    [],
  );
});

t.test('CI repeats every HTTP file on the portable front end', async (t) => {
  const [, words = ''] =
    /^ +HALO_FRONT=portable node dist\/test\/run\.js (.+)$/m.exec(
      readFileSync('.ci/run', 'utf8'),
    ) ?? [];
  const repeated = selected(...words.split(' '));
  const http = selected('--basic', '--system').filter((name) => name.startsWith('http/'));
  t.strictSame(
    http.filter((name) => !repeated.includes(name)),
    [],
  );
});

t.test('a path in src or test selects the files of that folder', async (t) => {
  const files = selected('--basic').filter((name) => name.includes('actors/budgets/'));
  t.ok(files.length > 0);
  for (const path of ['actors/budgets/', 'src/actors/budgets/', './test/actors/budgets/']) {
    t.strictSame(selected('--basic', path), files, path);
  }
  t.strictSame(selected('test/runner/jobs.test.ts'), ['runner/jobs.test.js']);
});

t.test('the long steps together run every job of the long suite once', async (t) => {
  const declaration = /^test_step long-\d+ (\d+) 'SHARD=(\S+) long_tests'$/gm;
  const steps = [...readFileSync('.ci/long', 'utf8').matchAll(declaration)];
  const titles = (shard = '1/1'): string[] =>
    planJobs(readSelection(['--long', `--shard=${shard}`])).map(({ title }) => title);
  const planned = steps.flatMap(([, , shard]) => titles(shard));
  t.strictSame(planned.sort(), titles().sort());
  const longFiles = listTestFiles().filter((name) => name.includes('.long.'));
  t.strictSame(
    longFiles.filter((name) => !planned.includes(name)),
    [],
  );
  for (const [, seconds] of steps) t.ok(Number(seconds) < 3_600, 'its limit is under an hour');
});
