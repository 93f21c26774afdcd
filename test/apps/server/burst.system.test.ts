/** An idle server serves a burst of 2,000 simultaneous requests, whichever actor they reach. */
import t from 'tap';
import { checkBursts } from './fixtures/bursts.js';

t.test('a burst is served with PostgreSQL and the default front end', (t) =>
  checkBursts(t, 'postgres', 'auto'),
);
