/** The service with which an HTTP thread's routes read the audit archives. */
import type { RouteContext } from '#http/routes/route.js';
import type { Ask } from '#runtime/actors/contract.js';
import { programFile } from '#runtime/program-file.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import type { Clock } from '#runtime/time/clock.js';
import { retention } from './contract.js';
import { ArchiveReader } from './reading/archive-reader.js';
import type { SearchTask } from './reading/cpu-tasks.js';

/**
 * Threads that read archives. With one, concurrent searches take turns, which bounds both their
 * memory and their share of the CPU.
 */
const WORKERS_MAX = 1;

export function createRetentionServices(thread: {
  readonly ask: Ask;
  readonly clock: Clock;
  readonly auditRetention: Pick<SearchTask, 'publicKeys'>;
  openCpuPool(module: URL, threadsMax: number): Pick<CpuPool, 'run'>;
}): Pick<RouteContext, 'auditArchives'> {
  const { ask, clock, auditRetention } = thread;
  const tasks = programFile('actors/audit-retention/reading/cpu-tasks.js');
  const pool = thread.openCpuPool(tasks, WORKERS_MAX);
  return {
    auditArchives: new ArchiveReader(() => ask(retention), pool, auditRetention.publicKeys, clock),
  };
}
