/** A synchronous standby is missing for ten minutes, while two replicas keep getting writes. */
import t from 'tap';
import { checkMissingStandby } from './fixtures/missing-standby.js';

t.test('the number of connections does not grow in ten minutes', (t) =>
  checkMissingStandby(t, 600_000),
);
