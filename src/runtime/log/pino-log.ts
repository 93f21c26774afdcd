/** Logs every thread to standard output with pino: text on a terminal, JSON lines elsewhere. */
import { isatty } from 'node:tty';
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads';
import { pino } from 'pino';
import { systemClock } from '../time/clock.js';
import type { Log } from './log.js';
import { LogLines } from './log-lines.js';
import { RepeatLimit } from './repeat-limit.js';
import { terminalLine } from './terminal-line.js';

const DROPPED_KEY = 'log-lines-dropped';

/** The first thread creates the counter of dropped lines, and its workers inherit it. */
function droppedCounter(): Int32Array {
  const found = getEnvironmentData(DROPPED_KEY);
  if (found instanceof SharedArrayBuffer) return new Int32Array(found);
  const created = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT);
  setEnvironmentData(DROPPED_KEY, created as never);
  return new Int32Array(created);
}

const dropped = droppedCounter();

export function droppedLogLines(): number {
  return Atomics.load(dropped, 0);
}

/**
 * Opens a thread's log. `name` identifies the thread, and `level` is a pino level. A stalled pipe
 * loses lines but blocks nothing (`LogLines`). The main thread must open its log first, which makes
 * standard output non-blocking for all threads.
 */
export function openLog(name: string, level: string): Log {
  if (isMainThread) makeOutputNonBlocking();
  const lines = new LogLines(
    systemClock,
    () => Atomics.add(dropped, 0, 1),
    (count) =>
      logger.warn({ lines: count }, 'Dropped log lines because the log output was not being read.'),
  );
  const options = {
    level,
    base: { thread: name },
    timestamp: pino.stdTimeFunctions.isoTime,
    formatters: { level: (label: string) => ({ level: label }) },
  };
  const terminal = { write: (line: string) => lines.write(terminalLine(line)) };
  // Checks descriptor 1, because `process.stdout` of a worker thread is never a terminal.
  const logger = pino(options, isatty(1) ? terminal : lines);
  // Warnings and errors are written immediately, because the thread may be about to end.
  const urgent = (name: 'warn' | 'error'): RepeatLimit =>
    new RepeatLimit(systemClock, (fields, message) => {
      logger[name](fields, message);
      lines.send();
    });
  const warnings = urgent('warn');
  const errors = urgent('error');
  process.on('exit', () => {
    for (const pending of [warnings, errors, lines]) pending.flush();
  });
  return {
    debug: (fields, message) => logger.debug(fields, message),
    info: (fields, message) => logger.info(fields, message),
    warn: (fields, message) => warnings.write(fields, message),
    error: (fields, message) => errors.write(fields, message),
  };
}

/**
 * Node makes a pipe or socket non-blocking when it creates `process.stdout`, and restores the flags
 * on exit. A file never waits for a reader. A terminal stays blocking, so Ctrl-S works as usual.
 */
function makeOutputNonBlocking(): void {
  void process.stdout;
}
