/**
 * Kills a process whose main thread is stuck or whose shutdown times out. The main thread's event
 * loop may be blocked, so its own timers cannot bound a shutdown; a dedicated waiting thread can.
 */
import { Worker } from 'node:worker_threads';
import { type Log, silentLog } from '../log/log.js';
import { programFile } from '../program-file.js';
import { type Clock, repeat } from '../time/clock.js';

/** The cell of the shared memory that counts the main thread's heartbeats. */
export const BEATS_CELL = 0;
/** The cell that holds the timeout of `endWithin` in milliseconds, or 0 before that is called. */
export const ARMED_CELL = 1;
const CELLS = 2;

export interface WatchdogBounds {
  /** The interval of the main thread's heartbeat, and of the watchdog's check. */
  readonly beatPeriodMs: number;
  /**
   * Consecutive checks without a heartbeat before the kill. Counted, not timed, so that suspending
   * the process does not trigger it.
   */
  readonly missedBeatsMax: number;
}

/**
 * The default is thirty seconds, longer than even an overloaded machine delays an idle event loop.
 */
export const WATCHDOG_BOUNDS: WatchdogBounds = { beatPeriodMs: 1_000, missedBeatsMax: 30 };

export interface WatchdogData extends WatchdogBounds {
  readonly cells: SharedArrayBuffer;
  readonly logLevel: string;
}

/** The watchdog's heap is small, because its thread runs only a short loop. */
const HEAP_MAX_MIB = 16;
/** Beat periods until a failed watchdog thread is replaced. */
const RESTART_BEATS = 10;

/** The main thread starts the watchdog before everything else, and it ends with the process. */
export class Watchdog {
  private readonly cells = new Int32Array(
    new SharedArrayBuffer(CELLS * Int32Array.BYTES_PER_ELEMENT),
  );

  constructor(
    clock: Clock,
    logLevel: string,
    bounds: WatchdogBounds = WATCHDOG_BOUNDS,
    log: Log = silentLog,
  ) {
    const data: WatchdogData = {
      cells: this.cells.buffer as SharedArrayBuffer,
      logLevel,
      ...bounds,
    };
    const start = (): void => {
      const worker = new Worker(programFile('runtime/threads/watchdog-thread.js'), {
        workerData: data,
        name: 'watchdog',
        resourceLimits: { maxOldGenerationSizeMb: HEAP_MAX_MIB },
      });
      worker.on('error', (error) => {
        log.error({ error: String(error) }, 'The watchdog thread failed and will be restarted.');
        clock.schedule(start, RESTART_BEATS * bounds.beatPeriodMs);
      });
      worker.unref();
    };
    start();
    repeat(clock, bounds.beatPeriodMs, () => {
      Atomics.add(this.cells, BEATS_CELL, 1);
    });
  }

  /** Kills the process if it is still running after `withinMs`. Only the first call counts. */
  endWithin(withinMs: number): void {
    const leftMs = Math.max(1, Math.ceil(withinMs));
    const before = Atomics.compareExchange(this.cells, ARMED_CELL, 0, leftMs);
    if (before === 0) Atomics.notify(this.cells, ARMED_CELL);
  }
}
