import { type SpawnOptions, spawn } from 'node:child_process';
import { systemHost } from './host.js';

/**
 * The new process has its own session and none of the caller's pipes. A client would otherwise wait
 * for it, or kill it together with the hook.
 */
export function spawnDetached(
  [file = '', ...args]: readonly string[],
  place: Pick<SpawnOptions, 'cwd' | 'env'> = {},
): void {
  const options = { detached: true, stdio: 'ignore', windowsHide: true } as const;
  spawn(file, args, { ...place, ...options })
    .on('error', () => undefined)
    .unref();
}

export function startDetached(args: readonly string[]): void {
  spawnDetached([...systemHost.program(), ...args]);
}
