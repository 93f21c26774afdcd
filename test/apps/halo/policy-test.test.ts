import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { readStarterFile } from '#apps/server/policy/starter-policy.js';
import { STARTER, writeFiles } from '../../fixtures/hooks/starter.js';
import { matches } from '../../fixtures/match.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const directory = writeFiles(t.testdir(), {
  ...STARTER,
  'teams.yaml': 'teams: [{name: contractors, users: [bob]}]',
  'more.cedar': `@id("stay-inside") forbid (principal in Team::"contractors",
    action == Action::"file:write", resource) unless { context.inside };
    @id("no-force") forbid (principal, action == Action::"tool:call", resource)
    when { context.arguments has force };`,
});

function run(tests: string, ...more: string[]) {
  writeFiles(directory, { 'tests.yaml': tests });
  return runInProcess(runHalo, ['policy', 'test', directory, ...more]);
}

t.test('the examples of halo init pass, also as Windows saves them', async (t) => {
  const saved = `\ufeff${readStarterFile('tests.yaml').replaceAll('\n', '\r\n')}`;
  t.strictSame(await run(saved), { exitCode: 0, out: '74 passed, 0 failed\n', err: '' });
});

t.test('the examples of halo init pass if everyone’s team has a list of models', async (t) => {
  const limited = writeFiles(t.testdir(), {
    ...STARTER,
    'teams.yaml': 'teams: [{name: engineering, users: [ann], models: [claude-haiku-*]}]',
    'tests.yaml': readStarterFile('tests.yaml'),
  });
  matches(t, await runInProcess(runHalo, ['policy', 'test', limited]), { exitCode: 0 });
});

t.test('an example can name its user, teams, directory and arguments', async (t) => {
  const { out } = await run(`user: Bob
tests:
  - {shell: "touch /srv/x", expect: deny, policy: stay-inside}
  - {shell: "touch /srv/x", directory: /srv, expect: allow}
  - {write: /srv/x, user: ann, expect: allow}
  - {write: /srv/x, user: ann, teams: [contractors], expect: deny}
  - {tool: db/drop, arguments: {force: true}, expect: deny, policy: no-force}
  - {tool: db/drop, expect: allow}
  - {action: "model:call", principal: "User::bob", resource: "Model::a", expect: deny}
`);
  t.equal(out, '7 passed, 0 failed\n');
});

t.test('an example can be in PowerShell', async (t) => {
  const { out } = await run('tests: [{powershell: "ri -Recurse ~", expect: confirm}]');
  t.equal(out, '1 passed, 0 failed\n');
});

t.test('a failure names the action and policy that decided, and exits with code 1', async (t) => {
  const tests = `tests:
  - {shell: "ls; cat ~/.netrc", expect: allow}
  - {shell: ls, expect: allow, policy: other}
`;
  const { exitCode, out } = await run(tests);
  t.equal(exitCode, 1);
  t.strictSame(out.split('\n').slice(0, 2), [
    'test 1: ls; cat ~/.netrc',
    '  expected allow, got deny (protect-credentials) for file:read on File::/Users/ann/.netrc',
  ]);
  matches(t, JSON.parse((await run(tests, '--json')).out), {
    passed: 0,
    failures: [{ test: 1 }, { test: 2 }],
  });
});

t.test('a mistake in the file is reported with its line', async (t) => {
  const cases: [string, RegExp][] = [
    ['tests:\n  - {shell: ls, expect: ok}', /tests.yaml:2:\d+: .*one of allow, confirm/],
    ['tests:\n  - {shell: ls, read: a, expect: allow}', /tests.yaml:2:\d+: .*exactly one of/],
    ['tests:\n  - {action: a, expect: allow}', /action and resource go together/],
    ['tests: []', /must not be empty/],
  ];
  for (const [tests, err] of cases) matches(t, await run(tests), { exitCode: 2, err });
  matches(t, await run('', `${directory}/none.yaml`), { exitCode: 2, err: /cannot read/ });
});

t.test('a misspelled @confirm and an unknown hook mode are reported', async (t) => {
  writeFiles(directory, {
    'more.cedar': '@confrim permit (principal, action, resource == Program::"rm");',
  });
  const check = () => runInProcess(runHalo, ['policy', 'check', directory]);
  matches(t, await check(), { exitCode: 1, out: /error: @confrim asks for no confirmation/ });
  writeFiles(directory, { 'halos.yaml': 'hooks: {mode: watch}' });
  matches(t, await check(), { exitCode: 1, out: /mode must be enforce or observe/ });
});
