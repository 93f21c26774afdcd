/** The round counts and test names in `docs/internals/testing.md` match the tests. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { MORE_ROUNDS } from '../runner/more-rounds.js';
import { listTestFiles } from '../runner/selection.js';

const ROW = /^\| `([\w./-]+)` \|.*\| `([A-Z_]+)` \| (\d+) \| (\d+) \|$/gm;
/** Matches a round count: its environment variable and its default. */
const ROUNDS = /process\.env(?:\['|\.)([A-Z_]*ROUNDS)(?:'\])? \?\? (\d+)\)/;

t.test('the page lists each randomized test with its number of rounds', async (t) => {
  const page = [...readFileSync('docs/internals/testing.md', 'utf8').matchAll(ROW)].map(
    ([, name, variable, rounds, long]) => `${name}: ${variable} ${rounds} ${long}`,
  );
  const tests = listTestFiles()
    .map((file) => file.replace(/js$/, 'ts'))
    .flatMap((file) => {
      const found = ROUNDS.exec(readFileSync(`test/${file}`, 'utf8'));
      if (found === null) return [];
      const name = file.slice(0, -8);
      const variable = found[1] ?? '';
      const rounds = found[2];
      return [`${name}: ${variable} ${rounds} ${MORE_ROUNDS[name]?.[variable]}`];
    });
  t.equal(Object.keys(MORE_ROUNDS).length, tests.length, 'the long suite names no other file');
  t.strictSame(page.sort(), tests.sort());
});
