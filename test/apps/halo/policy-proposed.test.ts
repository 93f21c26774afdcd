/** `halo policy check` and `test` on a directory with trials. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { fingerprintPolicyDirectory } from '#apps/server/policy/policy-directory.js';
import { BASE, rule } from '../../actors/decisions/fixtures/hook-calls.js';
import { matches } from '../../fixtures/match.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const halo = (...args: string[]) => runInProcess(runHalo, ['policy', ...args]);

t.test('both policies are checked and tested', async (t) => {
  const directory = t.testdir({
    ...BASE,
    'own.cedar': rule('old', 'forbid', 'npm'),
    'own.cedar.trial': Buffer.from(`\ufeff\r\n@try ${rule('new', 'forbid', 'git')}`, 'utf16le'),
    'tests.yaml': 'tests: [{shell: git, expect: deny, policy: new}, {shell: npm, expect: deny}]',
  });
  matches(t, await halo('check', directory), {
    exitCode: 0,
    out: /^accepted.*\nown.cedar.trial:2:1: warning.*\ntrial accepted: new added, old removed/,
  });
  matches(t, await halo('test', directory), {
    exitCode: 1,
    out: /^1 passed, 0 failed.*test 2: npm.*1 passed, 1 failed/s,
  });
  writeFileSync(join(directory, 'tests.yaml.trial'), 'tests: [{shell: npm, expect: allow}]');
  matches(t, await halo('test', directory), { exitCode: 0 });
});

t.test('an unusable trial is named, and the policy is not even reloaded', async (t) => {
  const cases: [string, string, RegExp][] = [
    ['own.cedar.trial', 'forbid (', /own.cedar.trial:1:\d+: error/],
    ['own.cedar.trial', '', /own.cedar.trial.* empty/],
    ['own.cedar.trial', ' '.repeat(1_048_577), /is larger than/],
    ['own.cedar.trial', rule('work', 'forbid', 'git'), /duplicate @id/],
    ['own.cedar.trial.txt', rule('new', 'forbid', 'git'), /move it to own.cedar.trial/],
  ];
  for (const [name, text, message] of cases) {
    const directory = t.testdir(BASE);
    const before = await fingerprintPolicyDirectory(directory);
    writeFileSync(join(directory, name), text);
    t.strictSame(await fingerprintPolicyDirectory(directory), before);
    const checked = await halo('check', directory);
    matches(t, checked, { exitCode: 1, out: /^accepted.*trial rejected/s });
    matches(t, checked.out, message);
  }
});
