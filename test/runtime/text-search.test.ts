import * as fc from 'fast-check';
import t from 'tap';
import { TextSearch } from '#runtime/text/text-search.js';

t.test('it finds exactly the occurrences that a search for each string finds', async (t) => {
  const unit = fc.constantFrom('a', 'b', 'é', '→');
  const strings = fc.uniqueArray(fc.string({ unit, minLength: 6, maxLength: 30 }), {
    minLength: 1,
  });
  const parts = fc.array(fc.tuple(fc.nat(), fc.string({ unit, maxLength: 25 })));
  const property = fc.property(strings, parts, (wanted, chosen) => {
    const text = chosen.map(([at, gap]) => wanted[at % wanted.length] + gap).join('');
    const expected = wanted.flatMap((one) =>
      [...text].flatMap((_, at) => (text.startsWith(one, at) ? `${at} ${one}` : [])),
    );
    const found: string[] = [];
    new TextSearch(wanted).find(text, (one, at) => found.push(`${at} ${one}`));
    return found.sort().join() === expected.sort().join();
  });
  await fc.assert(property, { numRuns: 2_000 });
  t.pass('for 2,000 random texts');
});

t.test('contrived strings end the search, which says so', async (t) => {
  const ending = 'ab'.repeat(20);
  const search = new TextSearch(Array.from({ length: 5_000 }, (_, at) => at + ending));
  t.ok(search.isComplete);
  search.find('ab'.repeat(500_000), () => t.fail('there is no occurrence'));
  t.notOk(search.isComplete);
});
