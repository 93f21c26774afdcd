/** An independent verifier, written in Python from the format page alone, reads the vectors. */
import { join } from 'node:path';
import t from 'tap';
import { allCases } from '../../fixtures/audit/vectors.js';
import { requirePrograms } from '../../fixtures/installed.js';
import { containing, matches } from '../../fixtures/match.js';
import { runSync } from '../../fixtures/programs/child.js';

const folder = join(process.cwd(), 'test/vectors');

function verify(...args: readonly string[]) {
  return runSync('python3', [join(folder, 'verify.py'), ...args], { timeout: 120_000 });
}

t.test('a verifier in another language agrees on every test vector', async (t) => {
  if (!requirePrograms(t, 'python3')) return;
  const run = verify('--cases', join(folder, 'cases.jsonl'));
  t.equal(run.code, 0, run.out + run.err);
  matches(t, run.out, containing(`${allCases().length} cases, 0 wrong`));
  t.equal(verify(join(folder, 'dropped.jsonl')).code, 10);
});
