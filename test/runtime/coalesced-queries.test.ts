import t, { type Test } from 'tap';
import { CoalescedQueries } from '../../src/runtime/actors/coalesced-queries.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

function paced(): { clock: SimulatedClock; questions: CoalescedQueries; freed: () => number } {
  const clock = new SimulatedClock();
  let freed = 0;
  const questions = new CoalescedQueries(clock, () => {
    freed += 1;
  });
  return { clock, questions, freed: () => freed };
}

t.test('only one query per name is in flight at a time', async (t: Test) => {
  const { questions, freed } = paced();
  t.ok(questions.trySend('a', 1));
  t.notOk(questions.trySend('a', 1));
  t.ok(questions.trySend('b', 1));
  questions.settled('a');
  t.equal(freed(), 1);
  t.ok(questions.trySend('a', 1), 'a few callers are never delayed');
});

t.test(
  'a shared query is resent only after a millisecond and its last response',
  async (t: Test) => {
    const { clock, questions, freed } = paced();
    t.ok(questions.trySend('a', 100));
    questions.settled('a');
    t.equal(freed(), 0);
    t.notOk(questions.trySend('a', 1), 'even with few waiting');
    await clock.advance(1);
    t.equal(freed(), 1);
    t.ok(questions.trySend('a', 100));
    await clock.advance(5);
    t.equal(freed(), 1, 'the response is late');
    t.notOk(questions.trySend('a', 100));
    questions.settled('a');
    t.equal(freed(), 2);
    t.ok(questions.trySend('a', 1));
  },
);
