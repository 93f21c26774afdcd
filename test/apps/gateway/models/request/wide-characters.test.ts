import * as fc from 'fast-check';
import t from 'tap';
import { wideCharacters } from '#apps/gateway/models/request/wide-characters.js';

t.test('characters beyond ASCII are counted wherever words and blocks split them', async (t) => {
  const property = fc.property(
    fc.string({ unit: 'binary' }),
    fc.constantFrom(0, 1, 2, 3, 16_379, 16_382),
    fc.nat(3),
    (text, padding, offset) => {
      const wide = [...text].filter((character) => Buffer.byteLength(character) > 1);
      const bytes = Buffer.from(`éé${' '.repeat(offset + padding)}${text}`).subarray(4 + offset);
      const { count, bytes: wideBytes } = wideCharacters(bytes);
      return count === wide.length && wideBytes === Buffer.byteLength(wide.join(''));
    },
  );
  await t.resolves(fc.assert(property, { numRuns: 500 }));
});
