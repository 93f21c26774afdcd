import { hash } from 'node:crypto';
import * as fc from 'fast-check';
import t from 'tap';
import { UnusableCall } from '#coding-agents/hooks/actions.js';
import { withoutFacts } from '#coding-agents/hooks/facts.js';
import { localRequest, RESULTS, resultOf, strictest } from '#coding-agents/hooks/requests.js';
import { localCall } from '#coding-agents/hooks/tool-calls.js';
import { shellCall } from '#coding-agents/shell/shell.js';
import { acceptPolicy } from '#policy/policy.js';
import { COMMANDS } from '../../apps/halo/fixtures/shell-commands.js';
import { STARTER } from '../../fixtures/hooks/starter.js';
import { matches } from '../../fixtures/match.js';

const directory = '/Users/ann/project';
const workspace = {
  home: '/Users/ann',
  directory,
  realPath: (path: string) => path,
  exists: () => false,
};
const { policy, issues } = acceptPolicy(
  Object.entries(STARTER).map(([name, text]) => ({ name, text })),
);

function decide(command: string): (typeof RESULTS)[number] {
  const results = shellCall(command, workspace).actions.map((action) => {
    const request = localRequest({ type: 'Agent', id: 'claude-code' }, action, directory);
    return { result: resultOf(policy!.decide(request, { type: 'device', id: 'd' }), true) };
  });
  return strictest(results).result;
}

t.test('commands in ordinary spellings get the expected decisions', async (t) => {
  t.strictSame(issues, []);
  t.ok(Object.values(COMMANDS).flat().length >= 100);
  for (const [expected, commands] of Object.entries(COMMANDS)) {
    const results = commands.map((command) => [command, decide(command)]);
    t.strictSame(
      results.filter(([, result]) => result !== expected),
      [],
      expected,
    );
  }
});

t.test('adding a command to a list or pipeline never weakens the result', async (t) => {
  const seed = Number(process.env['SEED'] ?? 20_240_611);
  t.comment(`seed ${seed}`);
  // Omits the commands that an operator cannot join to others.
  const all = Object.values(COMMANDS)
    .flat()
    .filter((one) => !/^[#!]|&$|EOF$|unterminated/.test(one));
  const moves = [
    'cd /tmp',
    'cd',
    'cd ..',
    'cd ~/.aws',
    'cd "$X"',
    'cat credentials',
    'rm settings.json',
  ];
  const command = fc.oneof(fc.constantFrom(...all), fc.constantFrom(...moves, 'cd ~/.claude'));
  const step = fc.tuple(command, fc.constantFrom(' && ', ' || ', '; ', ' | ', ' & ', '\n'));
  const rank = (steps: readonly string[][]): number =>
    RESULTS.indexOf(decide(`${steps.flat().join('')}true`));
  const property = fc.property(
    fc.array(step, { minLength: 1, maxLength: 4 }),
    step,
    fc.nat(4),
    (steps, added, at) =>
      rank(steps.toSpliced(at, 0, added)) >= Math.max(rank(steps), rank([added])),
  );
  await t.resolves(fc.assert(property, { seed, numRuns: 600 }));
});

t.test('policies see each simple command, its arguments, and what is computed', async (t) => {
  const run = { action: 'shell:run', computed: false };
  t.strictSame(
    shellCall('sudo rm -rf "a b" --mode=x > /var/$LOG', workspace).actions.map(withoutFacts),
    [
      {
        ...run,
        resource: 'rm',
        command: 'rm -rf a b --mode=x',
        args: ['-rf', '-r', '-f', 'a b', '--mode=x', '--mode', 'x'],
      },
      { action: 'file:write', resource: `${directory}/a b`, inside: true, computed: false },
      {
        ...run,
        resource: 'sudo',
        command: 'sudo rm -rf a b --mode=x',
        args: ['rm', '-rf', '-r', '-f', 'a b', '--mode=x', '--mode', 'x'],
      },
      { action: 'file:write', resource: '/var/$LOG', inside: false, computed: true },
    ],
  );
  matches(t, shellCall('git push $(flags)', workspace).actions, [
    { command: 'git push $(…)', computed: true },
    { resource: 'flags' },
  ]);
  matches(t, shellCall('cat ../project-2/x', workspace).actions[1], { inside: false });
});

t.test('file contents are replaced with their size and hash', async (t) => {
  const secret = 'the-content\n';
  const patch = `*** Begin Patch\n*** Add File: a\n+${secret}*** End Patch`;
  const calls: [string, object][] = [
    ['Bash', { command: `cat > a <<EOF\n${secret}EOF` }],
    ['Bash', { command: `git commit -m "$(cat <<'EOF'\n${secret}EOF\n)"` }],
    ['Bash', { command: `sudo bash -c 'cat > a <<EOF\n${secret}EOF'` }],
    ['Bash', { command: `bash <<'OUTER'\ncat > a <<EOF\n${secret}EOF\nOUTER` }],
    ['Bash', { command: `apply_patch '${patch}'` }],
    ['Write', { file_path: 'a', content: secret }],
    ['Edit', { file_path: 'a', old_string: secret, new_string: secret }],
    ['apply_patch', { command: patch }],
  ];
  for (const [tool, input] of calls) {
    const sent = (one: string): string =>
      JSON.stringify(localCall('codex', tool, JSON.parse(one), workspace));
    const text = JSON.stringify(input);
    t.notMatch(sent(text), 'the-content', text);
    t.not(
      sent(text),
      sent(text.replaceAll('the-content', 'new-content')),
      'an approval is bound to it',
    );
  }
  const { command } = shellCall(`cat > a <<EOF\n${secret}EOF\nls`, workspace).arguments;
  t.equal(command, `cat > a <<EOF\n[12 bytes, sha256:${hash('sha256', secret)}]\nEOF\nls`);
  const script = 'bash <<EOF\nterraform apply\nEOF';
  t.strictSame(
    shellCall(script, workspace).arguments,
    { command: script },
    'commands stay visible',
  );
});

t.test('a command beyond a limit is rejected with advice', async (t) => {
  const many = (count: number, text: (at: number) => string): string =>
    Array.from({ length: count }, (_, at) => text(at)).join('');
  const cases: [string, RegExp][] = [
    ['x'.repeat(1_100_000), /larger than 1024 KiB/],
    [`echo ${'x'.repeat(70_000)}`, /larger than 64 KiB/],
    [many(600, (at) => `run${at};`), /more than 512 commands and files/],
    [`echo${' x'.repeat(1_000)}`, /more than 900 arguments/],
    [`echo ${'{a,b}'.repeat(40)}`, /more than 900 arguments/],
    [`${'sudo '.repeat(50)}ls`, /nested too deeply/],
    [`${'eval '.repeat(50)}ls`, /nested too deeply/],
    [many(20, (at) => `cd d${at};`), /changes directory too often/],
    [`cat /${'a/'.repeat(3_000)}`, /a path is longer/],
  ];
  for (const [command, message] of cases) {
    const error = t.throws(() => shellCall(command, workspace));
    matches(t, error, message);
    t.type(error, UnusableCall);
  }
  t.equal(decide(`cat > a <<EOF\n${'line\n'.repeat(100_000)}EOF`), 'allow', 'a large file is fine');
});
