/** The layout of help and tables, shell completion, and setups in place of policy directories. */
import { readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { policyDirectoryOf } from '#command-line/files/setup-policy.js';
import { fittedTableText, wrappedFactsText } from '#command-line/program/console.js';
import { matches, throwsWith } from '../../fixtures/match.js';
import { mustRunSync } from '../../fixtures/programs/child.js';
import { runInProcess } from '../../fixtures/programs/run-in-process.js';

const halo = (...args: string[]) => runInProcess(runHalo, args);
const wideLines = (text: string): string[] => text.split('\n').filter(({ length }) => length > 80);

t.test('the help of every program and command fits 80 columns', async (t) => {
  // Another test keeps this page equal to the help.
  const page = readFileSync(new URL('../../../../docs/reference/cli.md', import.meta.url), 'utf8');
  const helps = page.match(/```text\n[\s\S]*?```/g) ?? [];
  t.ok(helps.length > 100);
  t.strictSame(helps.flatMap(wideLines), []);
  const { out } = await halo('--help');
  t.strictSame(wideLines(out), []);
  t.match(out, /\nIncident and audit commands:\n {2}kill /);
  t.notMatch(out, /^Commands:/m);
});

t.test('a wide table continues below with its keys, and loses no value', async (t) => {
  const column = (heading: string, size: number) => ({ heading, value: () => 'x'.repeat(size) });
  const columns = [column('A', 28), column('B', 28), column('C', 5)];
  const headings = (keySize: number): string[] => {
    const text = fittedTableText([column('KEY', keySize)], columns, [1]);
    t.strictSame(wideLines(text), []);
    return text.split('\n\n').map((part) => part.match(/\b[^x\s]+/g)!.join(' '));
  };
  t.strictSame(headings(13), ['KEY A B C']);
  t.strictSame(headings(14), ['KEY A B', 'KEY C']);
  t.strictSame(headings(60), ['key a b c']);
  t.strictSame(wrappedFactsText([['name', 'word '.repeat(16).trim()]]).split('\n'), [
    `name  ${'word '.repeat(15).trim()}`,
    '      word',
    '',
  ]);
});

t.test('bash completes commands, subcommands, kinds and options', async (t) => {
  const { out: script } = await halo('completion', 'bash');
  const complete = (line: string): string => {
    const words = line.split(' ').map((word) => `'${word}'`);
    const ask = `COMP_WORDS=(${words.join(' ')}); COMP_CWORD=${words.length - 1}; _halo`;
    const input = `${script}\n${ask}; echo "\${COMPREPLY[*]}"`;
    return mustRunSync('bash', ['--norc'], { input }).trim();
  };
  t.equal(complete('halo ap'), 'approvals approve');
  t.equal(complete('halo devices r'), 'revoke rotate');
  t.equal(complete('halo devices --us'), '--user');
  t.equal(complete('halo kill dev'), 'device');
  t.equal(complete('halo kill device status --re'), '--reason');
  t.equal(complete('halo policy check '), '', 'file names are left to bash');
  t.equal((await halo('completion', 'tcsh')).exitCode, 2);
});

t.test('a setup stands for the policy directory that its server.env names', async (t) => {
  const setup = join(t.testdir(), 'halos');
  const init = await halo('init', setup, '--provider', 'anthropic', '--user', 'ann');
  t.equal(init.exitCode, 0, init.err);
  renameSync(join(setup, 'policy'), join(setup, 'my rules'));
  const file = join(setup, 'server.env');
  writeFileSync(file, '\uFEFFHALO_POLICY_DIR="my rules"\r\n');
  matches(t, await halo('policy', 'check', setup), { exitCode: 0, out: /^accepted: /m });
  t.equal((await halo('policy', 'test', setup)).exitCode, 0);
  matches(t, await halo('policy', 'starter', setup), { exitCode: 2, err: /already exists/ });
  writeFileSync(file, 'HALO_POLICY_DIR=$(pwd)\n');
  throwsWith(t, () => policyDirectoryOf(setup), { message: /specify the policy directory itself/ });
  writeFileSync(join(setup, 'own.cedar'), '');
  t.equal(policyDirectoryOf(setup), setup, 'a directory with policies is taken as it is');
});
