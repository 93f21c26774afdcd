/** The storage contract on the file backend with its storage thread, as a server runs it. */
import t from 'tap';
import { registerStorageContract } from './contract.js';
import { threadBackend } from './fixtures/file-thread-contract.js';

// The thread's clock cannot be advanced, so most of the time is spent waiting for rows to expire.
t.jobs = 4;
registerStorageContract(threadBackend);
