/** Enough of the simulation for CI to notice a change that breaks it. */
import t from 'tap';
import { simulate } from './simulator.js';

t.test('a simulated run passes, and is determined by its seed', async (t) => {
  const first = await simulate(7);
  const again = await simulate(7);
  const other = await simulate(8);
  t.equal(first.failure, undefined);
  t.equal(other.failure, undefined);
  t.ok(first.calls > 100);
  t.strictSame(again.trace, first.trace);
  t.equal(again.hash, first.hash);
  t.not(other.hash, first.hash);
});
