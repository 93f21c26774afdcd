/** Keys with escapes are read as written. `JSON.parse` fails these tests on Node 24 and 26. */
import * as fc from 'fast-check';
import t from 'tap';
import { JsonObject } from '#apps/gateway/http/json-object.js';
import { parseJsonBody } from '#http/request/json-body.js';
import { fromJson } from '#runtime/json.js';

const seed = Number(process.env['SEED'] ?? Date.now() % 2 ** 31);
t.comment(`seed ${seed}`);

t.test('any value is read back, whatever was read before', async (t) => {
  const key = fc.string({ unit: fc.constantFrom(...'\\"\n:a1'), maxLength: 3 });
  const { value } = fc.letrec((tie) => ({
    value: fc.oneof(
      { maxDepth: 3 },
      fc.oneof(key, fc.integer(), fc.constant(null)),
      fc.array(tie('value'), { maxLength: 2 }),
      fc.dictionary(key, tie('value'), { maxKeys: 3 }),
    ),
  }));
  const isReadBack = (given: unknown, indent: number) =>
    JSON.stringify(fromJson(JSON.stringify(given, null, indent))) === JSON.stringify(given);
  await t.resolves(fc.assert(fc.property(value, fc.nat(2), isReadBack), { seed, numRuns: 5_000 }));
});

t.test('an earlier request cannot hide a field of a later one', async (t) => {
  const readers = {
    server: (bytes: Buffer) => (parseJsonBody(bytes) as { force?: unknown }).force,
    gateway: (bytes: Buffer) => new JsonObject(bytes).get('force'),
  };
  for (const [name, read] of Object.entries(readers)) {
    read(Buffer.from(String.raw`{"${name}":1,"for\\u":true}`));
    t.equal(read(Buffer.from(String.raw`{"${name}":1,"for\u0063e":true}`)), true, name);
  }
});

t.test('the second reading treats unusual objects as the first does', async (t) => {
  const text = String.raw`{"\\":0,"a":1,"key0":2,"\u0061":3,"7":4,"__proto__":{"x":5},"a" :6}`;
  const value = fromJson<object>(text);
  t.strictSame(Object.entries(value), [
    ['7', 4],
    ['\\', 0],
    ['a', 6],
    ['key0', 2],
    ['__proto__', { x: 5 }],
  ]);
  t.equal(Object.getPrototypeOf(value), Object.prototype);
  const depth = 100_000;
  let inner = fromJson(`${'{"\\\\":'.repeat(depth)}1${'}'.repeat(depth)}`);
  for (let level = 0; level < depth; level += 1) inner = (inner as Record<string, unknown>)['\\'];
  t.equal(inner, 1, 'deep nesting');
});
