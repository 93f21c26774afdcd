import t, { type Test } from 'tap';
import { CoalescedQueries } from '#runtime/actors/coalesced-queries.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

function paced(): { clock: SimulatedClock; questions: CoalescedQueries; freed: () => number } {
  const clock = new SimulatedClock();
  let freed = 0;
  const queries = new CoalescedQueries(clock, () => {
    freed += 1;
  });
  return { clock, questions: queries, freed: () => freed };
}

t.test('only one query per name is in flight at a time', async (t: Test) => {
  const { questions: queries, freed } = paced();
  t.ok(queries.trySend('a', 1));
  t.notOk(queries.trySend('a', 1));
  t.ok(queries.trySend('b', 1));
  queries.settled('a');
  t.equal(freed(), 1);
  t.ok(queries.trySend('a', 1), 'a few callers are never delayed');
});

t.test(
  'after a query with many callers, the next waits for 1 ms and the response',
  async (t: Test) => {
    const { clock, questions: queries, freed } = paced();
    t.ok(queries.trySend('a', 100));
    queries.settled('a');
    t.equal(freed(), 0);
    t.notOk(queries.trySend('a', 1), 'even with few waiting');
    await clock.advance(1);
    t.equal(freed(), 1);
    t.ok(queries.trySend('a', 100));
    await clock.advance(5);
    t.equal(freed(), 1, 'the response is late');
    t.notOk(queries.trySend('a', 100));
    queries.settled('a');
    t.equal(freed(), 2);
    t.ok(queries.trySend('a', 1));
  },
);
