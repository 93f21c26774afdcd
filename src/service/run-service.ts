/**
 * The main thread of a server program: starts the service, waits for a signal or fatal error, and
 * ensures that the process exits on time even if something hangs.
 */
import { isatty } from 'node:tty';
import { EXIT_DONE, EXIT_FAILED, EXIT_USAGE, exitCodeOf } from '../command-line/exit-codes.js';
import { CodedError, describe } from '../runtime/failure.js';
import type { Log } from '../runtime/log/log.js';
import { openLog } from '../runtime/log/pino-log.js';
import { WATCHDOG_BOUNDS, Watchdog } from '../runtime/threads/watchdog.js';
import { clockOffsetMs, delay, systemClock } from '../runtime/time/clock.js';

/** Part of the grace that is left for stopping threads after mailboxes have drained. */
export const STOP_RESERVE_MS = 1_000;
/** A thread that does not end by itself keeps the process no longer than this. */
const EXIT_RESERVE_MS = 2_000;
/** What an orderly end may take over the grace, and a second more; then the process is killed. */
const KILL_RESERVE_MS = STOP_RESERVE_MS + EXIT_RESERVE_MS + 1_000;

/** What is run: threads, storage and ports, in the hands of the main thread. */
export interface Service {
  /** Resolves with the reason when the process must end. */
  readonly fatal: Promise<string>;
  /** Whether a thread is left that an exit of the process would end, which would abort it. */
  readonly endless: boolean;
  /** Resolves when it listens. Throws `CodedError`. */
  start(): Promise<void>;
  /** Within the grace, in order. */
  stop(): Promise<void>;
}

/** What every program that serves is told. */
export interface RunOptions {
  readonly logLevel: string;
  readonly shutdownGraceMs: number;
}

/** Runs until a signal or a fatal fault; resolves with the process's exit code. */
export async function runService(
  options: RunOptions,
  make: (log: Log) => Service,
): Promise<number> {
  // Whatever is made from here on is for its owner only; threads inherit it.
  process.umask(0o077);
  const log = openLog('main', options.logLevel);
  if (Number.isNaN(clockOffsetMs)) {
    const form = 'set it to a whole number of milliseconds, together with HALO_TEST_CLOCK=true';
    process.stderr.write(`HALO_CLOCK_OFFSET_MS is for tests: ${form}.\n`);
    return EXIT_USAGE;
  }
  if (clockOffsetMs !== 0) log.warn({ clockOffsetMs }, 'A test clock offset is active.');
  const watchdog = new Watchdog(systemClock, options.logLevel, WATCHDOG_BOUNDS, log);
  const boundEnd = (): void => watchdog.endWithin(options.shutdownGraceMs + KILL_RESERVE_MS);
  const told = signalled(log, boundEnd);
  const server = make(log);
  const started = server.start();
  try {
    await Promise.race([started, told]);
  } catch (error) {
    return startFailed(error, log);
  }
  const fault = await Promise.race([told, started.then(() => server.fatal)]);
  boundEnd();
  const stopped = started.then(
    async () => {
      await server.stop();
      log.info({}, 'Stopped.');
    },
    () => undefined,
  );
  // Told to stop while it starts, it may not get there, as when a migration waits.
  await Promise.race([stopped, delay(systemClock, options.shutdownGraceMs + STOP_RESERVE_MS)]);
  if (fault === undefined) return ending(EXIT_DONE, server, log);
  log.error(
    { reason: fault },
    'Exiting after a fatal error; the orchestrator should restart the server.',
  );
  return ending(EXIT_FAILED, server, log);
}

/** The process ends by itself; if a thread keeps it, it is made to. */
function ending(exitCode: number, server: Service, log: Log): number {
  systemClock.schedule(() => {
    if (server.endless) kill(log, 'An HTTP thread did not stop.');
    else process.exit(exitCode);
  }, EXIT_RESERVE_MS);
  return exitCode;
}

const ENDING_SIGNALS = ['SIGTERM', 'SIGINT'] as const;
const STANDARD_STREAMS = [0, 1, 2];
/** What began as one signal arrives within this: npm passes on what its terminal sent to all. */
const ONE_SIGNAL_MS = 1_000;

/**
 * Resolves at the first signal; a second one kills the process. The end is bounded before anything
 * else is done, as the log could be what holds it.
 */
function signalled(log: Log, boundEnd: () => void): Promise<undefined> {
  return new Promise((resolve) => {
    let firstMs: number | undefined;
    const onSignal = (signal: NodeJS.Signals): void => {
      const nowMs = systemClock.monotonicMs();
      if (firstMs !== undefined) {
        if (nowMs - firstMs > ONE_SIGNAL_MS) kill(log, 'Received a second signal.');
        return;
      }
      firstMs = nowMs;
      boundEnd();
      log.info({ signal }, 'Shutting down.');
      resolve(undefined);
    };
    for (const signal of ENDING_SIGNALS) process.on(signal, onSignal);
    // What a terminal that closes sends. Without one, as behind `nohup`, it is nobody's wish to end
    // the server; Node forgets that `nohup` had the signal ignored.
    if (STANDARD_STREAMS.some((descriptor) => isatty(descriptor))) process.on('SIGHUP', onSignal);
    else
      process.on('SIGHUP', () =>
        log.info({ signal: 'SIGHUP' }, 'Signal ignored: not attached to a terminal.'),
      );
  });
}

/** An exit that ends a front thread aborts the process, with a dump of its memory and secrets. */
function kill(log: Log, reason: string): void {
  log.warn({ reason }, 'Killing the process.');
  process.kill(process.pid, 'SIGKILL');
}

/** What a person can do about a start that failed, where the message does not say it, or ''. */
function startAdvice(code: string): string {
  switch (code) {
    case 'port_taken':
      return ' Is another server running? Choose other ports with --listen and --metrics-listen.';
    case 'directory_held':
      return ' Stop it first, or choose another directory with --data-dir.';
    default:
      return '';
  }
}

function startFailed(error: unknown, log: Log): number {
  if (!(error instanceof CodedError)) {
    const { code, path, message } = error as NodeJS.ErrnoException;
    // A file that cannot be had is no bug, whichever it is.
    const isFile = path !== undefined;
    log.error({ error: isFile ? message : describe(error) }, 'The server cannot start.');
    const why = isFile ? `${path}: ${code}` : 'unexpected error; see the log';
    process.stderr.write(`The server cannot start: ${why}.\n`);
    return EXIT_FAILED;
  }
  log.error({ code: error.code, error: messagesOf(error) }, 'The server cannot start.');
  process.stderr.write(`${error.message}${startAdvice(error.code)}\n`);
  return exitCodeOf(error);
}

/** What was foreseen needs no places in the code, which would hide the sentence that helps. */
function messagesOf({ message, cause }: Error): string {
  return cause instanceof Error ? `${message} Cause: ${messagesOf(cause)}` : message;
}
