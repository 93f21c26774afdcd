/** Checks that the mutations still match the code, because running `prove.ts` takes minutes. */
import { readFileSync } from 'node:fs';
import t from 'tap';
import { MUTATIONS } from './mutations.js';

t.test('every mutation matches the compiled code exactly once', async (t) => {
  for (const { name, file, find } of MUTATIONS) {
    const code = readFileSync(new URL(`../../src/${file}`, import.meta.url), 'utf8');
    t.equal([...code.matchAll(new RegExp(find, 'g'))].length, 1, name);
  }
});
