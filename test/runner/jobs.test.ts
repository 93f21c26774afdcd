/** The files that the runner's arguments select. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { guaranteeFiles } from './core-files.js';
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

t.test('CI runs each slow file on its first Node, or else on both Node 24 and 26', async (t) => {
  const script = readFileSync('.ci/run', 'utf8');
  const [inSlowStep = [], onNode26 = []] = [/run\.js (--slow.*)/, /run\.js (--basic.*)/].map(
    (command) => selected(...(command.exec(script)?.[1] ?? 'no-such-step').split(' ')),
  );
  const onNode24 = selected('--core');
  const others = SLOW.filter((name) => !inSlowStep.includes(name));
  t.ok(others.length > 0, 'the slow step does not repeat the HTTP and gateway files');
  t.strictSame(
    others.filter((name) => !onNode24.includes(name) || !onNode26.includes(name)),
    [],
  );
});

t.test('every basic and system file is either core or extended', async (t) => {
  const both = [...selected('--core'), ...selected('--extended')];
  t.strictSame(both.sort(), selected('--basic', '--system'));
});

t.test('the core files include every guarantee, the tutorial and the HTTP files', async (t) => {
  const core = selected('--core');
  const guarantees = guaranteeFiles(readFileSync('docs/internals/runtime.md', 'utf8'));
  t.ok(guarantees.includes('storage/file-crash.system.test.js'));
  const wanted = [
    ...guarantees,
    'docs/tutorial.system.test.js',
    ...selected('--basic', 'http/', 'gateway'),
    ...selected('--basic', '--system', 'compatibility'),
  ];
  t.strictSame(
    wanted.filter((name) => !core.includes(name)),
    [],
  );
});

t.test('a path in src or test selects the files of that folder', async (t) => {
  const files = selected('--extended').filter((name) => name.includes('actors/budgets/'));
  t.ok(files.length > 0);
  for (const path of ['actors/budgets/', 'src/actors/budgets/', './test/actors/budgets/']) {
    t.strictSame(selected('--extended', path), files, path);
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
