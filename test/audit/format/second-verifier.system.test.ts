/** An independent verifier, written in Python from the format page alone, reads the vectors. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';
import { allCases } from '../../fixtures/audit/vectors.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { containing, matches } from '../../fixtures/match.js';

const folder = join(process.cwd(), 'test/vectors');

function verify(...args: readonly string[]) {
  const options = { encoding: 'utf8', timeout: 120_000 } as const;
  return spawnSync('python3', [join(folder, 'verify.py'), ...args], options);
}

t.test('a verifier in another language agrees on every test vector', async (t) => {
  if (!requirePrograms(t, 'python3')) return;
  const run = verify('--cases', join(folder, 'cases.jsonl'));
  t.equal(run.status, 0, run.stdout + run.stderr);
  matches(t, run.stdout, containing(`${allCases().length} cases, 0 wrong`));
  t.equal(verify(join(folder, 'dropped.jsonl')).status, 10);
});
