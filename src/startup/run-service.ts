/**
 * The main thread of a server program: starts the service, waits for a signal or fatal error, and
 * ensures that the process exits on time even if something hangs.
 */
import { isatty } from 'node:tty';
import {
  EXIT_DONE,
  EXIT_FAILED,
  EXIT_USAGE,
  exitCodeOf,
} from '#command-line/program/exit-codes.js';
import { CodedError, describe } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import { openLog } from '#runtime/log/pino-log.js';
import { WATCHDOG_BOUNDS, Watchdog } from '#runtime/threads/watchdog.js';
import { clockOffsetMs, delay, systemClock } from '#runtime/time/clock.js';

/** The part of the grace period reserved for stopping threads after mailboxes have drained. */
export const STOP_RESERVE_MS = 1_000;
/** How long a thread that fails to stop can keep the process alive. */
const EXIT_RESERVE_MS = 2_000;
/**
 * The longest that an orderly shutdown overruns the grace period, plus 1 s. After that the process
 * is killed.
 */
const KILL_RESERVE_MS = STOP_RESERVE_MS + EXIT_RESERVE_MS + 1_000;

/** A program's threads, storage and ports, owned by the main thread. */
export interface Service {
  /** Resolves with the reason when the process must end. */
  readonly fatal: Promise<string>;
  /** Whether an HTTP thread is still running, in which case `process.exit` would abort. */
  readonly hasLiveHttpThread: boolean;
  /** Resolves once the service is listening. Throws `CodedError`. */
  start(): Promise<void>;
  /** Called at a signal, so that a `start` that is still waiting for something can give up. */
  interruptStart?(): void;
  /** Shuts down in order, within the grace period. */
  stop(): Promise<void>;
}

export interface RunOptions {
  readonly logLevel: string;
  readonly shutdownGraceMs: number;
  /** The message for a failed start, for a command whose options differ from a server's. */
  readonly explain?: (error: CodedError) => string;
}

/** Runs until a signal or a fatal fault; resolves with the process's exit code. */
export async function runService(
  options: RunOptions,
  make: (log: Log) => Service,
): Promise<number> {
  // Files created from now on are private to their owner, in all threads.
  process.umask(0o077);
  const log = openLog('main', options.logLevel);
  if (Number.isNaN(clockOffsetMs)) {
    const form = 'set it to a whole number of milliseconds, together with HALO_TEST_CLOCK=true';
    process.stderr.write(`HALO_CLOCK_OFFSET_MS is for tests: ${form}.\n`);
    return EXIT_USAGE;
  }
  if (clockOffsetMs !== 0) log.warn({ clockOffsetMs }, 'A test clock offset is active.');
  const watchdog = new Watchdog(systemClock, options.logLevel, WATCHDOG_BOUNDS, log);
  const setShutdownDeadline = (): void =>
    watchdog.endWithin(options.shutdownGraceMs + KILL_RESERVE_MS);
  const signaled = waitForSignal(log, setShutdownDeadline);
  const server = make(log);
  const started = server.start();
  try {
    await Promise.race([started, signaled]);
  } catch (error) {
    return startFailed(error, log, options.explain);
  }
  const fault = await Promise.race([signaled, started.then(() => server.fatal)]);
  setShutdownDeadline();
  server.interruptStart?.();
  const stopped = started.then(
    async () => {
      await server.stop();
      log.info({}, 'Stopped.');
    },
    () => undefined,
  );
  // A signal can arrive during a startup that never finishes, such as a blocked migration.
  await Promise.race([stopped, delay(systemClock, options.shutdownGraceMs + STOP_RESERVE_MS)]);
  if (fault === undefined) return scheduleExit(EXIT_DONE, server, log);
  log.error(
    { reason: fault },
    'Exiting after a fatal error; the orchestrator should restart the server.',
  );
  return scheduleExit(EXIT_FAILED, server, log);
}

/** Forces an exit if a thread still keeps the process alive after `EXIT_RESERVE_MS`. */
function scheduleExit(exitCode: number, server: Service, log: Log): number {
  systemClock.schedule(() => {
    if (server.hasLiveHttpThread) kill(log, 'An HTTP thread did not stop.');
    else process.exit(exitCode);
  }, EXIT_RESERVE_MS);
  return exitCode;
}

const SHUTDOWN_SIGNALS = ['SIGTERM', 'SIGINT'] as const;
const STANDARD_STREAMS = [0, 1, 2];
/**
 * Signals this close together count as one, because npm forwards a signal that the terminal has
 * already sent to the whole process group.
 */
const DUPLICATE_SIGNAL_MS = 1_000;

/**
 * Resolves at the first signal; a second one kills the process. The shutdown deadline is set before
 * anything is logged, because logging could block.
 */
function waitForSignal(log: Log, setShutdownDeadline: () => void): Promise<undefined> {
  return new Promise((resolve) => {
    let firstMs: number | undefined;
    const onSignal = (signal: NodeJS.Signals): void => {
      const nowMs = systemClock.monotonicMs();
      if (firstMs !== undefined) {
        if (nowMs - firstMs > DUPLICATE_SIGNAL_MS) kill(log, 'Received a second signal.');
        return;
      }
      firstMs = nowMs;
      setShutdownDeadline();
      log.info({ signal }, 'Shutting down.');
      resolve(undefined);
    };
    for (const signal of SHUTDOWN_SIGNALS) process.on(signal, onSignal);
    // A closing terminal sends SIGHUP. Without a terminal, as under `nohup`, it must not stop the
    // server, and Node resets the ignored disposition that `nohup` set.
    if (STANDARD_STREAMS.some((descriptor) => isatty(descriptor))) process.on('SIGHUP', onSignal);
    else
      process.on('SIGHUP', () =>
        log.info({ signal: 'SIGHUP' }, 'Signal ignored: not attached to a terminal.'),
      );
  });
}

/** Uses SIGKILL, because exiting with a live HTTP thread aborts with a core dump of secrets. */
function kill(log: Log, reason: string): void {
  log.warn({ reason }, 'Killing the process.');
  process.kill(process.pid, 'SIGKILL');
}

/** Adds the advice for a server that has the usual options. */
function explainWithFlags({ code, message }: CodedError): string {
  switch (code) {
    case 'port_taken':
      return (
        `${message} Is another server running? Choose other ports with --listen and ` +
        '--metrics-listen.'
      );
    case 'directory_held':
      return `${message} Stop it first, or choose another directory with --data-dir.`;
    default:
      return message;
  }
}

function startFailed(error: unknown, log: Log, explain = explainWithFlags): number {
  if (!(error instanceof CodedError)) {
    const { code, path, message } = error as NodeJS.ErrnoException;
    // A file error is not a bug, so it is logged without a stack trace.
    const isFile = path !== undefined;
    log.error({ error: isFile ? message : describe(error) }, 'The server cannot start.');
    const why = isFile ? `${path}: ${code}` : 'unexpected error; see the log';
    process.stderr.write(`The server cannot start: ${why}.\n`);
    return EXIT_FAILED;
  }
  log.error({ code: error.code, error: messagesOf(error) }, 'The server cannot start.');
  process.stderr.write(`${explain(error)}\n`);
  return exitCodeOf(error);
}

/** Expected errors are logged without stack traces, which would bury the useful message. */
function messagesOf({ message, cause }: Error): string {
  return cause instanceof Error ? `${message} Cause: ${messagesOf(cause)}` : message;
}
