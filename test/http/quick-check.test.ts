/** The fast validator accepts only values that superstruct accepts unchanged. */
import * as fc from 'fast-check';
import { type Struct, validate } from 'superstruct';
import t from 'tap';
import { ROUTES } from '#apps/server/routes.js';
import { quickCheck } from '#http/schema/quick-check.js';
import { goodBody } from './fixtures/http-bodies.js';

const seed = Number(process.env['HALO_TEST_SEED'] ?? Math.trunc(Math.random() * 0x7fffffff));
const values = fc.oneof(
  fc.jsonValue({ maxDepth: 2 }),
  fc.string({ unit: 'binary', maxLength: 300 }),
  fc.constantFrom('x'.repeat(256), 'x'.repeat(257), ' Ann ', '\u0000', '', null, {}, []),
);

t.test('superstruct accepts unchanged every value that the quick check accepts', async (t) => {
  t.comment(`seed ${seed}`);
  let quick = 0;
  for (const route of ROUTES) {
    const good = goodBody(route);
    if (good === undefined) continue;
    const { operationId, body } = route;
    const struct = body?.struct as unknown as Struct<unknown, unknown>;
    const check = quickCheck(struct);
    const changed = fc
      .tuple(fc.constantFrom('', '', ...Object.keys(good), 'other', '__proto__'), values)
      .map(([name, value]) =>
        name === '' ? good : Object.fromEntries([...Object.entries(good), [name, value]]),
      );
    for (const sent of await fc.sample(fc.oneof(changed, changed, values), {
      seed,
      numRuns: 300,
    })) {
      if (!check(sent)) continue;
      quick += 1;
      const [error, valid] = validate(sent, struct, { coerce: true });
      if (error !== undefined || JSON.stringify(valid) !== JSON.stringify(sent)) {
        t.fail(`${operationId}: ${JSON.stringify(sent)}`);
      }
    }
    if (operationId === 'makeDecision') t.ok(check(good), 'the costliest route is fast');
  }
  t.ok(quick > 300, `${quick} took the fast path`);
});
