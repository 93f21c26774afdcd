/** Stateless CPU work off the event loop: a piscina pool, owned by the thread that needs it. */
import { createRequire } from 'node:module';
import type * as PiscinaModule from 'piscina';
import { CodedError } from '../failure.js';
import { systemClock } from '../time/clock.js';

/**
 * Runs the functions of one module on worker threads. A task rejects with the function's error,
 * with `overloaded` if the queue is full or no worker can start, or because the pool is closed.
 */
export interface CpuPool {
  /** Runs the module's export `task`. Aborting `signal` terminates the task and its worker. */
  run<Result>(task: string, input: unknown, signal?: AbortSignal): Promise<Result>;
  /** Stops the workers. It is safe to repeat. */
  close(): Promise<void>;
}

/** The maximum number of queued tasks, which are about a second of work for one core. */
const QUEUE_MAX = 10_000;
/** Idle workers exit after this, so an idle server has none. */
const IDLE_MS = 30_000;

/** Opens a pool of at most `threadsMax` workers, which start with the first task. */
export function openCpuPool(module: URL, threadsMax: number): CpuPool {
  let workers: Workers | undefined;
  let isClosed = false;
  const run: CpuPool['run'] = async (task, input, signal) => {
    // A closed pool would restart for this task, with a worker that is never stopped.
    if (isClosed) throw new CodedError('actor_restarted', 'The server is shutting down.');
    if (workers === undefined || workers.isAbandoned) workers = new Workers(module, threadsMax);
    const used = workers;
    // Piscina's own error has no code, and would be treated as a bug.
    if (used.pool.queueSize >= QUEUE_MAX) {
      throw new CodedError('overloaded', 'Too many tasks are queued.', { retryAfterSeconds: 1 });
    }
    try {
      return await used.pool.run(input, { name: task, signal: signal ?? null });
    } catch (error) {
      if (!used.isAbandoned) throw error;
      if (used.startFailure !== undefined) throw used.startFailure;
      // The task never ran, so retry it on a new pool, which fails if workers cannot start.
      return run(task, input, signal);
    }
  };
  return {
    run,
    close: async () => {
      isClosed = true;
      await workers?.pool.destroy();
    },
  };
}

/**
 * One piscina pool. When its last worker dies, piscina leaves queued tasks waiting indefinitely, so
 * the pool is then destroyed, which rejects them.
 */
class Workers {
  readonly pool: PiscinaModule.Piscina;
  isAbandoned = false;
  /** Set if the pool was abandoned before any of its workers had started. */
  startFailure: CodedError | undefined;
  private hasStarted = false;
  private lastError: Error | undefined;

  constructor(module: URL, threadsMax: number) {
    // Piscina is loaded here, because most threads never run a task.
    const { Piscina }: typeof PiscinaModule = createRequire(import.meta.url)('piscina');
    this.pool = new Piscina({
      filename: module.href,
      minThreads: 0,
      maxThreads: threadsMax,
      maxQueue: QUEUE_MAX,
      idleTimeout: IDLE_MS,
    });
    // Piscina emits this if a worker fails without a task. Unhandled, it would end this thread.
    this.pool.on('error', (error: Error) => {
      this.lastError = error;
    });
    this.pool.on('workerCreate', () => {
      this.hasStarted = true;
    });
    // The check waits until piscina has removed the worker and rejected its task.
    this.pool.on('workerDestroy', () => systemClock.afterTurn(() => this.abandonIfStranded()));
  }

  private abandonIfStranded(): void {
    const { pool, lastError: cause } = this;
    if (this.isAbandoned || pool.threads.length > 0 || pool.queueSize === 0) return;
    this.isAbandoned = true;
    if (!this.hasStarted) {
      const code = (cause as NodeJS.ErrnoException | undefined)?.code;
      const message = `A worker thread could not start${code === undefined ? '' : ` (${code})`}.`;
      this.startFailure = new CodedError('overloaded', message, { cause, retryAfterSeconds: 1 });
    }
    void pool.destroy();
  }
}
