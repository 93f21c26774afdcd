/** A job's process does not track promises, and still misses no error. */
import t from 'tap';
import { containing, matches } from '../fixtures/match.js';
import { runFixtures } from './fixtures/run-fixtures.js';
import { hasPassed } from './run-job.js';

t.test('promises are not tracked, in the first file of a process or a later one', async (t) => {
  const result = await runFixtures(t, ['untracked-promises', 'passing']);
  t.ok(hasPassed(result), 'the first file', { output: result.tap });
  const later = await runFixtures(t, ['passing', 'untracked-promises']);
  t.ok(hasPassed(later), 'a later file', { output: later.tap });
});

t.test('a stray rejection fails the file in which it occurs', async (t) => {
  const result = await runFixtures(t, ['passing', 'stray-rejection']);
  t.notOk(hasPassed(result));
  t.strictSame(
    result.files.filter(({ isOk }) => isOk).map(({ name }) => name),
    ['runner/fixtures/passing.js'],
  );
  matches(t, result.stderr, containing('Error: a stray rejection'));
});
