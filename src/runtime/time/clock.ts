/**
 * The clock abstraction, through which the server reads the time and sets timers. A simulation
 * injects another `Clock`. Durations use the monotonic clock. Leases and most stored expirations
 * use the storage clock, which is never read here.
 */
import { performance } from 'node:perf_hooks';

export interface Timer {
  /** Idempotent; after it returns the callback never runs. */
  cancel(): void;
}

/** All times are in milliseconds. */
export interface Clock {
  /** Milliseconds since the Unix epoch, UTC. */
  wallMs(): number;
  /** A clock that never goes backward, and is the same for all threads of the machine. */
  monotonicMs(): number;
  /** Calls `callback` once after `delayMs`. A pending timer does not keep the process alive. */
  schedule(callback: () => void, delayMs: number): Timer;
  /** Calls `callback` after the I/O events of the current event-loop iteration (`setImmediate`). */
  afterTurn(callback: () => void): void;
  /** Total time that this thread's event loop has waited for events. Absent in simulations. */
  idleMs?(): number;
}

/**
 * A skew of this process's wall clock, which `halo chaos` uses to simulate a wrong clock. 0 if
 * unset; otherwise NaN unless it is an integer and `HALO_TEST_CLOCK=true` is also set, so that one
 * stray variable cannot skew a production server.
 */
export const clockOffsetMs = offsetOf(process.env['HALO_CLOCK_OFFSET_MS']);

function offsetOf(text: string | undefined): number {
  if (text === undefined || text === '') return 0;
  const isTest = process.env['HALO_TEST_CLOCK'] === 'true';
  return isTest && /^-?\d{1,12}$/.test(text) ? Number(text) : Number.NaN;
}

export const systemClock: Clock = {
  wallMs: () => Date.now() + clockOffsetMs,
  monotonicMs: () => {
    const [seconds, nanoseconds] = process.hrtime();
    return seconds * 1000 + nanoseconds / 1e6;
  },
  schedule: (callback, delayMs) => {
    // A deadline may have just passed, and newer versions of Node warn about a negative delay.
    const timer = setTimeout(callback, Math.max(0, delayMs));
    timer.unref();
    return { cancel: () => clearTimeout(timer) };
  },
  afterTurn: (callback) => {
    setImmediate(callback);
  },
  idleMs: () => performance.nodeTiming.idleTime,
};

export function delay(clock: Clock, delayMs: number): Promise<void> {
  return new Promise((resolve) => clock.schedule(resolve, delayMs));
}

/**
 * Calls `work` until canceled, pausing `pauseMs` before each call. `work` must handle its own
 * errors: it must neither throw nor reject.
 */
export function repeat(clock: Clock, pauseMs: number, work: () => void | Promise<void>): Timer {
  let cancelled = false;
  let timer: Timer;
  const scheduleNext = (): void => {
    if (!cancelled) timer = clock.schedule(run, pauseMs);
  };
  const run = (): void => {
    const working = work();
    if (working === undefined) scheduleNext();
    else void working.then(scheduleNext);
  };
  scheduleNext();
  return {
    cancel: () => {
      cancelled = true;
      timer.cancel();
    },
  };
}
