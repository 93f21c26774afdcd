/** Further ways for a thread to die than those of `thread-faults.system.test.ts`. */
import t from 'tap';
import { testActorThreadDeath, testHttpThreadDeath } from './fixtures/thread-deaths.js';

testActorThreadDeath(t, 'exit');
testActorThreadDeath(t, 'exhaust-memory');
testHttpThreadDeath(t, 'exit');
