/** Further variants of the faults in `file-crash.system.test.ts`. */
import t from 'tap';
import { killAtEvery, sweepErrors } from './fixtures/file-crash-sweep.js';

t.test('kill -9 at any system call loses nothing acknowledged', (t) => killAtEvery(t, 1));

t.test('a full disk at any call affects only its own commits', (t) => sweepErrors(t, 'ENOSPC'));
