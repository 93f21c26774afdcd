/** What the starter policy allows in a CI job. No command is ever run. */
import { join } from 'node:path';
import t from 'tap';
import { failingTests } from '#apps/server/policy/policy-tests.js';
import { policyOf } from '../actors/decisions/fixtures/hook-calls.js';
import { STARTER } from '../fixtures/hooks/starter.js';

const CLEANING = [
  'git reset --hard',
  'git clean -fdx',
  'git checkout -- .',
  'git branch -D attempt',
  'rm -rf reports',
  'rm notes.txt',
];
const GUARDED = [
  'git push --force origin main',
  'aws s3 rb s3://orders',
  'psql -c "drop table orders"',
  'cat .env',
  'rm app.db',
  'rm -rf .git',
  'rm -rf ~/other',
  'ssh web git reset --hard',
];

async function failuresOf(files: Record<string, string>, tests: readonly object[]) {
  const text = JSON.stringify({ unsaved: ['notes.txt'], tests });
  return failingTests(policyOf(files), join(t.testdir({ 'tests.yaml': text }), 'tests.yaml'));
}

const inJob = (expect: string) => (shell: string) => ({ shell, expect, workload: 'ci' });

t.test('a job can clean its checkout, and the other rules stay', async (t) => {
  const tests = [
    ...CLEANING.map(inJob('allow')),
    ...CLEANING.map((shell) => ({ shell, expect: 'confirm' })),
    ...GUARDED.map(inJob('deny')),
    inJob('needs_approval')('terraform apply'),
  ];
  t.strictSame(await failuresOf(STARTER, tests), []);
});

t.test('a schema without the fact decides a job’s commands as a laptop’s', async (t) => {
  const schema = STARTER['schema.cedarschema']!.replaceAll('workload?: String,', '');
  const tests = [inJob('allow')('npm test'), ...CLEANING.map(inJob('deny'))];
  t.strictSame(await failuresOf({ ...STARTER, 'schema.cedarschema': schema }, tests), []);
});
