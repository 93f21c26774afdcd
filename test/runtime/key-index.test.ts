/** The prefix index agrees with sorting and filtering, also as its map grows. */
import t from 'tap';
import { KeyIndex } from '#runtime/collections/key-index.js';
import { systemClock } from '#runtime/time/clock.js';

t.test('pages equal the sorted keys with that prefix, including keys added later', async (t) => {
  const keys = new Set<string>();
  const index = new KeyIndex(keys);
  for (const size of [0, 1, 700, 5_000]) {
    for (let at = keys.size; at < size; at += 1) keys.add(((at * 7_919) % 10_007).toString(7));
    for (const prefix of ['', '1', '26', '666666']) {
      const found: string[] = [];
      for (let isFull = true; isFull; ) {
        const page = await index.find(
          { prefix, after: found.at(-1) ?? '', limit: 97 },
          systemClock,
        );
        found.push(...page);
        isFull = page.length === 97;
      }
      const expected = [...keys].filter((key) => key.startsWith(prefix)).sort();
      t.equal(found.join(), expected.join(), `${size} keys, prefix "${prefix}"`);
    }
  }
});
