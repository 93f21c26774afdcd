/**
 * A process that only sleeps, and notes when it wakes late. It needs neither the disk nor much CPU
 * time, so a long delay means that the host did not run its core.
 */
import { serveJobs } from './job-process.js';
import { nowMs } from './open-loop.js';

const SLEEP_MS = 10;
/** The kernel runs a waking process within a few milliseconds, even on a busy core. */
const PAUSE_MIN_MS = 15;

/** A period in which the process did not run, on the monotonic clock. */
export interface IdlePause {
  readonly fromMs: number;
  readonly untilMs: number;
}

const pauses: IdlePause[] = [];
let dueMs = nowMs() + SLEEP_MS;

setInterval(() => {
  const wokeMs = nowMs();
  if (wokeMs - dueMs >= PAUSE_MIN_MS) pauses.push({ fromMs: dueMs, untilMs: wokeMs });
  dueMs = wokeMs + SLEEP_MS;
}, SLEEP_MS).unref();

// Each job returns the pauses since the one before.
serveJobs(async () => pauses.splice(0));
