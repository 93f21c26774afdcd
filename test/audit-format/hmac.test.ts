/** Our HMAC is the one of RFC 2104, as the library of the runtime makes it. */
import { createHmac } from 'node:crypto';
import fc from 'fast-check';
import t from 'tap';
import { hmacSha256 } from '../../src/audit-format/hmac.js';

const seed = Number(process.env['SEED'] ?? Date.now() % 2 ** 31);
t.comment(`seed ${seed}`);

t.test('it is the HMAC of the runtime, for any key and text', async () => {
  const secrets = fc.uint8Array({ maxLength: 64 });
  const texts = fc.array(fc.string({ unit: 'binary', maxLength: 3_000 }), { maxLength: 4 });
  fc.assert(
    fc.property(secrets, texts, (secret, texts) => {
      const hmac = hmacSha256(secret);
      return texts.every(
        (text) => hmac(text) === createHmac('sha256', secret).update(text).digest('hex'),
      );
    }),
    { seed, numRuns: 1_000 },
  );
});

t.test('a text of any length gets its own, also around the bound of short ones', async (t) => {
  const secret = Buffer.alloc(32, 7);
  const hmac = hmacSha256(secret);
  for (const letter of ['x', 'é', '€', '😀']) {
    for (const length of [0, 1, 1_364, 1_365, 1_366, 4_096, 100_000]) {
      const text = letter.repeat(length);
      const expected = createHmac('sha256', secret).update(text).digest('hex');
      t.equal(hmac(text), expected, `${letter} × ${length}`);
    }
  }
});

t.test('a key that would have to be hashed first is refused', async (t) => {
  t.throws(() => hmacSha256(Buffer.alloc(65)), RangeError);
});
