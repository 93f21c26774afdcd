/** A synchronous standby is missing for ten minutes, while two replicas keep getting writes. */
import t from 'tap';
import { checkMissingStandby } from './fixtures/missing-standby.js';

t.test('Halos stays within its connections, names the cause and acknowledges nothing', (t) =>
  checkMissingStandby(t, 600_000),
);
