/** What the readers do at each limit, and the table of limits in the reference. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import {
  ACTIONS_MAX,
  ARGS_MAX,
  ASSIGNED_MAX,
  COMMAND_BYTES_MAX,
  PATH_LENGTH_MAX,
} from '#coding-agents/hooks/actions.js';
import {
  SUBCOMMANDS_MAX,
  TARGET_NAMES_MAX,
  VARIABLE_LENGTH_MAX,
  VARIABLES_MAX,
} from '#coding-agents/hooks/facts.js';
import { DIRECTORIES_MAX } from '#coding-agents/hooks/files.js';
import { statementsInArguments } from '#coding-agents/hooks/sql.js';
import { CARRIED_MAX, CARRIERS_MAX } from '#coding-agents/hooks/subcommands.js';
import { mcpCall } from '#coding-agents/hooks/tool-calls.js';
import { NESTING_MAX } from '#coding-agents/shell/powershell/scanner.js';
import { ITEMS_MAX } from '#coding-agents/shell/powershell/variables.js';
import { DEPTH_MAX } from '#coding-agents/shell/runner.js';
import { TREE_DEPTH_MAX } from '#coding-agents/shell/script.js';
import { OPEN_MAX } from '#coding-agents/shell/shell.js';
import { GUESSES_MAX } from '#coding-agents/shell/variables.js';
import { STEPS_MAX } from '#coding-agents/shell/work.js';
import { VALUES_MAX } from '#coding-agents/targets/environment.js';
import { FILES_MAX, SWITCHES_MAX } from '#coding-agents/targets/targets.js';
import { throwsWith } from '../../fixtures/match.js';
import { actionsOf, MAC } from './fixtures/decide.js';
import { repeated } from './fixtures/padding.js';

t.test('the reference has the value of each limit', async (t) => {
  const page = new URL('../../../../docs/reference/policy-facts.md', import.meta.url);
  const lines = readFileSync(page, 'utf8').split('\n## Limits\n')[1]!.split('\n');
  for (const [start, limit] of Object.entries({
    'Command |': COMMAND_BYTES_MAX / 1024,
    'Commands and files': ACTIONS_MAX,
    Arguments: ARGS_MAX,
    'Characters of a path': PATH_LENGTH_MAX,
    Directories: DIRECTORIES_MAX,
    'Nested wrappers': DEPTH_MAX,
    'Nested programs': CARRIERS_MAX,
    'Commands that such': CARRIED_MAX,
    'Levels of a POSIX': TREE_DEPTH_MAX,
    Unclosed: OPEN_MAX,
    'Levels of PowerShell': NESTING_MAX,
    'POSIX variables': ASSIGNED_MAX,
    'Size of a variable': COMMAND_BYTES_MAX / 1024,
    Items: ITEMS_MAX,
    Steps: STEPS_MAX,
    'Possible values of a word': GUESSES_MAX,
    'Possible values of a target': VALUES_MAX,
    'Entries of `subcommands`': SUBCOMMANDS_MAX,
    'Names in': TARGET_NAMES_MAX,
    'Entries of `variables`': VARIABLES_MAX,
    'Characters of a target': VARIABLE_LENGTH_MAX,
    'Files read': FILES_MAX,
    Switches: SWITCHES_MAX,
  })) {
    const cell = lines.find((line) => line.startsWith(`| ${start}`))?.split(' | ')[1] ?? '';
    t.equal(Number.parseInt(cell.replaceAll(',', ''), 10), limit, start);
  }
});

t.test('a call beyond a limit is blocked with its cause', async (t) => {
  const script = (name: string, inner: string): string =>
    `${name}='${repeated(`eval ${inner};`, 99)}';`;
  for (const [command, language, cause] of [
    [repeated('v#=1;', ASSIGNED_MAX + 1), 'posix', /more than 1000 variables/],
    [repeated('$env:V# = 1;', ASSIGNED_MAX + 1), 'powershell', /more than 1000 variables/],
    [`A=a;${repeated('A=$A$A;', 17)}`, 'posix', /variable is larger than 64 KiB/],
    [`$a = 'a';${repeated('$a += $a;', 17)}`, 'powershell', /variable is larger than 64 KiB/],
    [`$a = 1;${repeated('$a = $a, $a;', 14)}`, 'powershell', /more than 10000 items/],
    [`${script('A', '$B')}${script('B', '$C')}${script('C', ':')}eval $A`, 'posix', /too complex/],
    [`${repeated('test -f a && F=$F/#;', 12)}rm "$F"`, 'posix', /too many possible values/],
    [`ssh web '${repeated('a;', CARRIED_MAX)}'`, 'posix', /passes on more than/],
  ] as const) {
    throwsWith(t, () => actionsOf(command, language), cause);
  }
});

t.test('many possible values are harmless where they do not matter', async (t) => {
  const flags = repeated('test -f a && flags="$flags -#";', 30);
  t.equal(actionsOf(`${flags} cc $flags main.c`, 'posix')[1]?.resource, 'cc');
  const [python] = actionsOf(`python3 -c "${repeated('print($a#); ', 500)}"`, 'posix');
  t.equal(python?.destinations, undefined);
  t.ok(actionsOf(`rm -f "build${repeated('/$a#', 20)}.o"`, 'posix').length < 40);
});

t.test('after too many lookups, a deployment’s default target is unknown', async (t) => {
  const workspace = { ...MAC, variable: () => '', readText: () => 'current-context: dev' };
  const targetsAfter = (count: number) => {
    const lookups = repeated('helm --kubeconfig a# list;', count);
    return actionsOf(`${lookups} ./deploy.sh`, 'posix', workspace).at(-1)?.targets ?? [];
  };
  t.notOk(targetsAfter(1).includes('?'));
  t.ok(targetsAfter(FILES_MAX).includes('?'));
});

t.test('a long address keeps a job’s database from counting as local', async (t) => {
  const isLocal = (host: string) => {
    const variables = { DATABASE_URL: `postgres://app:${'x'.repeat(3_000)}@${host}/shop` };
    const workspace = { ...MAC, job: { variables }, variable: () => '', readText: () => '' };
    return actionsOf('rails db:drop', 'posix', workspace)[0]?.localDatabase;
  };
  t.ok(isLocal('localhost'));
  t.notOk(isLocal('db.example.com'));
});

t.test('a limit hides nothing in an MCP tool’s arguments', async (t) => {
  const command = `${repeated('echo #;', ACTIONS_MAX)} terraform apply`;
  t.throws(() => mcpCall('tools/run_command', { command }, MAC), /more than 512 commands/);
  const path = `~/${'./'.repeat(3_000)}.ssh/id_rsa`;
  t.equal(mcpCall('files/read_file', { path }, MAC).actions[1]?.homePath, '~/.ssh/id_rsa');
  const deep = { a: { b: { c: { d: { e: [{ sql: 'drop table users' }] } } } } };
  t.strictSame(statementsInArguments('db/run', deep), ['drop']);
});
