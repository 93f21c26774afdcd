/** Reading a policy directory: regular files only, within size limits. */

import { once } from 'node:events';
import { mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { SETTINGS_FILES } from '#apps/server/modules.js';
import { readPolicyDirectory } from '#apps/server/policy/policy-directory.js';
import { acceptPolicy } from '#policy/policy.js';
import { checkPolicy } from '#policy/validation/check-policy.js';
import { reported } from '#policy/verdict.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { policyFiles } from '../fixtures/policy-files.js';
import { mustRunSync } from '../fixtures/programs/child.js';

function directory(t: Test): string {
  const files = Object.fromEntries(policyFiles().map(({ name, text }) => [name, text]));
  return t.testdir({ policy: files });
}

t.test('only regular files are read, and others with policy names are rejected', async (t) => {
  const base = directory(t);
  const policy = join(base, 'policy');
  writeFileSync(join(policy, 'README.md'), 'x');
  writeFileSync(join(policy, '.hidden.cedar'), 'x');
  symlinkSync('/etc/passwd', join(policy, 'notes.txt'));
  const names = (await readPolicyDirectory(policy)).map(({ name }) => name).sort();
  t.strictSame(names, ['agents.cedar', 'halos.yaml', 'schema.cedarschema']);
  const odd = join(policy, 'odd.cedar');
  const refused = async (message: RegExp): Promise<void> => {
    await rejectsWith(t, readPolicyDirectory(policy), { message });
    rmSync(odd, { recursive: true });
  };
  symlinkSync('/etc/passwd', odd);
  await refused(/^odd\.cedar is a symbolic link/);
  symlinkSync('agents.cedar', odd);
  await refused(/^odd\.cedar is a symbolic link/);
  mkdirSync(odd);
  await refused(/^odd\.cedar is not a regular file/);
  mustRunSync('mkfifo', [odd]);
  await refused(/^odd\.cedar is not a regular file/);
  t.equal((await readPolicyDirectory(policy)).length, 3);
});

t.test('a file that cannot be opened is reported with the reason', async (t) => {
  // Not even root can open a socket, whose path must be short.
  const policy = mkdtempSync(join(tmpdir(), 'halo-policy-'));
  const socket = createServer().listen(join(policy, 'odd.cedar'));
  t.teardown(() => socket.close(() => rmSync(policy, { recursive: true })));
  await once(socket, 'listening');
  await rejectsWith(t, readPolicyDirectory(policy), { message: /^odd\.cedar cannot be read \(E/ });
});

t.test('CR line endings are normalized, and invalid UTF-8 is reported', async (t) => {
  const policy = join(directory(t), 'policy');
  const forbid = 'forbid (principal, action, resource == Tool::"wipe");';
  writeFileSync(join(policy, 'agents.cedar'), `// nobody wipes\r${forbid}\r`);
  writeFileSync(join(policy, 'schema.cedarschema'), Buffer.from('// 1\n// f\xfcr', 'latin1'));
  const files = await readPolicyDirectory(policy);
  t.equal(files.find(({ name }) => name === 'agents.cedar')?.text, `// nobody wipes\n${forbid}\n`);
  const file = 'schema.cedarschema';
  const { issues, ready } = checkPolicy(files);
  t.equal(ready, undefined);
  matches(t, issues, [
    { severity: 'error', code: 'file_invalid', file, line: 2, message: /UTF-8/ },
  ]);
  t.equal(issues.length, 1, 'no follow-on errors');
});

t.test('a misnamed policy file is reported with the right name', async (t) => {
  const intendedNames: Readonly<Record<string, string>> = {
    'halos.yml': 'halos.yaml',
    'Halos.yaml': 'halos.yaml',
    'halo.yaml': 'halos.yaml',
    'halos.yaml.txt': 'halos.yaml',
    'halos.json': 'halos.yaml',
    'forbids.CEDAR': 'forbids.cedar',
    'Forbids.cedar.txt': 'Forbids.cedar',
    'forbids.ceder': 'forbids.cedar',
    'forbids.cedar ': 'forbids.cedar',
    'forbids.cedar.json': 'forbids.cedar',
    'Schema.cedarschema': 'schema.cedarschema',
    'schema.cedarshcema': 'schema.cedarschema',
    'team/forbids.cedar': 'team-forbids.cedar',
    'team/eu/halos.yaml': 'halos.yaml',
  };
  const ignored = [
    'agents.cedar~',
    'agents.cedar.bak',
    'agents.cedar.orig',
    '#agents.cedar#',
    '.agents.cedar.swp',
    '.agents.cedar',
    '._agents.cedar',
    'agents.cedar.rpmsave',
    'agents.cedar.json',
    'schema.cedarschema.json',
    'older.cedarschema',
    'README.md',
    'LICENSE',
    'values.yaml',
    'halos-staging.yaml',
    'server.cer',
    'notes.txt',
    '.git/agents.cedar',
    '..2026_01_01/agents.cedar',
    'old/agents.cedar',
    'tests/halos.yaml',
    'v41/agents.cedar',
    '2026-01-31/agents.cedar',
    'agents.bak/agents.cedar',
  ];
  const policy = join(directory(t), 'policy');
  for (const name of [...Object.keys(intendedNames), ...ignored]) {
    const path = join(policy, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, 'x');
  }
  const faults = (await readPolicyDirectory(policy)).flatMap(({ name, fault }) =>
    fault === undefined
      ? []
      : [[name, fault.message.replace('this file is not loaded: move it to ', '')]],
  );
  t.strictSame(Object.fromEntries(faults), intendedNames);
});

t.test('a directory with only settings files is valid and denies requests', async (t) => {
  const text = 'budgets:\n  - {name: spend, unit: tokens, period: 1d, limit: 3}\n';
  const files = await readPolicyDirectory(t.testdir({ 'budgets.yaml': text }));
  const { policy, issues } = acceptPolicy(files, SETTINGS_FILES);
  t.strictSame(issues, []);
  const principal = { type: 'Agent', id: 'a' };
  const resource = { type: 'Tool', id: 't', attrs: {} };
  const request = { principal, action: 'call', resource, context: {} };
  const verdict = reported(policy!.decide(request, { type: 'gateway', id: 'gw_1' }));
  t.strictSame(verdict, { decision: 'deny', reasons: ['no_policy'] });
  for (const [name, other] of [
    ['budgets.yaml', text.replace('tokens', 'euros')],
    ['halos.yaml', '{}'],
  ] as const) {
    const wrong = [...files.filter((file) => file.name !== name), { name, text: other }];
    t.equal(acceptPolicy(wrong, SETTINGS_FILES).policy, undefined, name);
  }
});

t.test('file size, file count and total size are limited', async (t) => {
  const policy = join(directory(t), 'policy');
  const large = join(policy, 'large.cedar');
  writeFileSync(large, '/'.repeat(1_048_577));
  await rejectsWith(t, readPolicyDirectory(policy), {
    message: /^large\.cedar is larger than 1048576/,
  });
  rmSync(large);
  for (let i = 0; i < 4; i += 1) writeFileSync(join(policy, `${i}.cedar`), '/'.repeat(1_048_576));
  await rejectsWith(t, readPolicyDirectory(policy), { message: /is larger than 4194304 bytes$/ });
  for (let i = 0; i < 1_000; i += 1) writeFileSync(join(policy, `${i}.cedar`), '');
  await rejectsWith(t, readPolicyDirectory(policy), { message: /has more than 1000 files$/ });
});

t.test('a symlink swap during a read yields all old or all new files', async (t) => {
  const base = directory(t);
  const link = join(base, 'current');
  const swap = (count: number): void => {
    const next = join(base, String(count % 3));
    rmSync(next, { recursive: true, force: true });
    mkdirSync(next);
    for (let i = 0; i < 5; i += 1) writeFileSync(join(next, `${i}.cedar`), `// ${count}`);
    symlinkSync(next, `${link}.new`);
    renameSync(`${link}.new`, link);
  };
  swap(0);
  for (let count = 1; count < 50; count += 1) {
    const reading = readPolicyDirectory(link);
    swap(count);
    const texts = new Set((await reading).map(({ text }) => text));
    t.equal(texts.size, 1, [...texts].join());
  }
  rmSync(link);
  await rejectsWith(t, readPolicyDirectory(link), { message: /cannot be found$/ });
});

t.test('a Kubernetes volume is read through its symlinks', async (t) => {
  const path = join(directory(t), 'policy');
  const volume = join(path, '..', 'volume');
  mkdirSync(join(volume, '..2026_01_01'), { recursive: true });
  writeFileSync(join(volume, '..2026_01_01', 'agents.cedar'), 'one');
  symlinkSync('..2026_01_01', join(volume, '..data'));
  symlinkSync('..2026_01_01/agents.cedar', join(volume, 'agents.cedar'));
  t.strictSame(await readPolicyDirectory(volume), [{ name: 'agents.cedar', text: 'one' }]);
});

t.test('an error in a settings file has a specific message and position', async (t) => {
  const budget = '{name: a, unit: tokens, period: 1h, limit: 5}';
  const cases: Array<[text: string, place: string, said: RegExp]> = [
    ['# none yet\n', '1:1', /^the file has no content/],
    ['budgets: none\n', '1:10', /^budgets: must be a list$/],
    [`- ${budget}\n`, '1:1', /^must be a map$/],
    [
      `budgets:\n  - ${budget.replace(' period: 1h,', '')}\n`,
      '2:5',
      /period: missing, must be one/,
    ],
    [`budgets:\n  - ${budget}\n  - ${budget}\n`, '3:5', /duplicate budget/],
    [`budgets:\n\t- ${budget}\n`, '2:1', /^Tabs are not allowed as indentation$/],
  ];
  for (const [text, place, expectedMessage] of cases) {
    const { issues } = acceptPolicy([{ name: 'budgets.yaml', text }], SETTINGS_FILES);
    const [{ line, column, message } = { line: 0, column: 0, message: '' }] = issues;
    t.equal(issues.length, 1, text);
    matches(t, message, expectedMessage);
    t.equal(`${line}:${column}`, place, text);
  }
  for (const text of ['budgets:\n  - {name:a}\n', 'budgets:\n  - {name:\u00a0a}\n']) {
    const { issues } = acceptPolicy([{ name: 'budgets.yaml', text }], SETTINGS_FILES);
    t.ok(issues.some(({ message }) => message.includes('a space is missing after the colon')));
  }
  const pasted = acceptPolicy(
    [{ name: 'budgets.yaml', text: 'budgets:\u00a0\n  - {name: a}\n' }],
    SETTINGS_FILES,
  );
  matches(t, pasted.issues, [{ line: 1, message: /no-break space/ }]);
});
