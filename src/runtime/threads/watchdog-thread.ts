/** Entry point of the watchdog thread: waits, and kills the process when a deadline passes. */
import { isatty } from 'node:tty';
import { workerData } from 'node:worker_threads';
import { openLog } from '../log/pino-log.js';
import { ARMED_CELL, BEATS_CELL, type WatchdogData } from './watchdog.js';

const { cells: buffer, logLevel, beatPeriodMs, missedBeatsMax } = workerData as WatchdogData;
const cells = new Int32Array(buffer);

/** Only a signal can end the process from a worker thread, and only SIGKILL does so reliably. */
function kill(reason: string): void {
  // Logging to a paused terminal would block this thread too.
  if (!isatty(1)) openLog('watchdog', logLevel).error({ reason }, 'Killing the process.');
  process.kill(process.pid, 'SIGKILL');
}

function watch(): void {
  let seen = Atomics.load(cells, BEATS_CELL);
  for (let missed = 0; missed < missedBeatsMax; missed += 1) {
    Atomics.wait(cells, ARMED_CELL, 0, beatPeriodMs);
    const armedMs = Atomics.load(cells, ARMED_CELL);
    if (armedMs > 0) {
      // Nothing changes the cell again, so this waits for the full time.
      Atomics.wait(cells, ARMED_CELL, armedMs, armedMs);
      kill('Shutdown timed out.');
      return;
    }
    const beats = Atomics.load(cells, BEATS_CELL);
    if (beats !== seen) missed = -1;
    seen = beats;
  }
  kill('The main thread is not responding.');
}

watch();
