/** Spawns child processes that cannot outlive a load run, however it ends. */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';

const running = new Set<ChildProcess>();
let guarded = false;

/** Spawns a child that is killed by pid when this process exits, for any reason. */
export function spawnTracked(
  command: string,
  args: readonly string[],
  options: SpawnOptions,
): ChildProcess {
  guardExit();
  const child = spawn(command, args, options);
  const watchdog = child.pid === undefined ? undefined : startWatchdog(child.pid);
  running.add(child);
  const forget = (): void => {
    running.delete(child);
    watchdog?.kill('SIGKILL');
  };
  child.once('exit', forget);
  child.once('error', forget);
  return child;
}

/**
 * Starts a shell that kills the child when its stdin closes, which happens even if this process
 * gets SIGKILL. The shell is killed as soon as the child exits.
 */
function startWatchdog(pid: number): ChildProcess {
  const watchdog = spawn('/bin/sh', ['-c', 'read -r line; kill -KILL "$1"', 'sh', String(pid)], {
    stdio: ['pipe', 'ignore', 'ignore'],
    // Keeps terminal signals away from the watchdog. The run handles them and stops its children.
    detached: true,
  });
  watchdog.unref();
  return watchdog;
}

/** Resolves with the child's exit code, or `EXIT_SIGNALLED` if a signal ended it. */
export function exitOf(child: ChildProcess): Promise<number> {
  return new Promise((resolve) => {
    if (child.exitCode !== null) resolve(child.exitCode);
    else if (child.signalCode !== null) resolve(EXIT_SIGNALLED);
    else {
      child.once('exit', (code) => resolve(code ?? EXIT_SIGNALLED));
      child.once('error', () => resolve(EXIT_SIGNALLED));
    }
  });
}

/** The shell's base exit code for a process that died of a signal. */
const EXIT_SIGNALLED = 128;

/**
 * Sends SIGTERM, then SIGKILL after `graceMs`. Returns the exit code, which is `EXIT_SIGNALLED` if
 * the child had to be killed.
 */
export async function endChild(child: ChildProcess, graceMs: number): Promise<number> {
  const exit = exitOf(child);
  child.kill('SIGTERM');
  const killer = setTimeout(() => child.kill('SIGKILL'), graceMs);
  const code = await exit;
  clearTimeout(killer);
  return code;
}

export function killChildren(): void {
  for (const child of running) child.kill('SIGKILL');
}

function guardExit(): void {
  if (guarded) return;
  guarded = true;
  process.on('exit', killChildren);
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    // Not `once`: a second signal would interrupt cleanup.
    process.on(signal, () => process.exit(EXIT_SIGNALLED + 2));
  }
}
