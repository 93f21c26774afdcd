/** Removes the processes and directories that a run's test files leave behind. */
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const MARK = 'HALO_TEST_RUN';

/** Sets an environment variable that marks every process that this run starts from now on. */
export function markProcesses(): void {
  process.env[MARK] = String(process.pid);
}

/** Kills marked processes that are still running, as after a timeout. Returns their number. */
export function killLeftoverProcesses(): number {
  if (process.platform !== 'linux') return 0;
  let killed = 0;
  for (const pid of readdirSync('/proc')) {
    if (!/^\d+$/.test(pid) || pid === String(process.pid)) continue;
    try {
      const environment = readFileSync(`/proc/${pid}/environ`, 'latin1').split('\0');
      if (!environment.includes(`${MARK}=${process.pid}`)) continue;
      process.kill(Number(pid), 'SIGKILL');
      killed += 1;
    } catch {
      // The process belongs to another user, or has exited.
    }
  }
  return killed;
}

/**
 * Replaces tap's own cleanup, which removes a `t.testdir()` before the test's teardown. That fails
 * if a server is still writing there, and tap then skips the teardown that would stop the server.
 */
export function removeTestDirectories(files: readonly string[]): void {
  const fixtures = join('.tap', 'fixtures');
  const own = files.map((name) => `test-${name.replaceAll('/', '-')}`);
  for (const entry of existsSync(fixtures) ? readdirSync(fixtures) : []) {
    if (!own.some((name) => entry.includes(name))) continue;
    rmSync(join(fixtures, entry), { recursive: true, force: true, maxRetries: 5 });
  }
}
