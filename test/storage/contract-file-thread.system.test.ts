/**
 * The parts of the storage contract that depend on a client and its storage running in parallel.
 * `contract-file.test.ts` runs the whole contract on the same code in one thread.
 */
import { registerInterleavings } from './contract/interleavings.js';
import { registerJournal } from './contract/journal.js';
import { registerUnitOfWork } from './contract/unit-of-work.js';
import { threadBackend } from './fixtures/file-thread-contract.js';

registerJournal(threadBackend);
registerUnitOfWork(threadBackend);
registerInterleavings(threadBackend);
