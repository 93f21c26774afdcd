import { type SpawnOptions, spawn } from 'node:child_process';
import { closeSync, openSync, readdirSync } from 'node:fs';
import { attempt } from './attempt.js';
import { systemHost } from './host.js';

/** Shells assign descriptors below this. It applies where a sandbox hides `/proc`. */
const ASSUMED_DESCRIPTORS = 256;

/**
 * The new process has its own session and none of the caller's descriptors. A client would
 * otherwise wait for it or kill it together with the hook, and a CI job's lock would stay taken.
 */
export function spawnDetached(
  [file = '', ...args]: readonly string[],
  place: Pick<SpawnOptions, 'cwd' | 'env'> = {},
): void {
  // On Linux, a child inherits what this process has inherited, unless something replaces it.
  const nothing =
    process.platform === 'linux' ? attempt(() => openSync('/dev/null', 'r')) : undefined;
  const stdio = nothing === undefined ? 'ignore' : replacingAll(nothing);
  try {
    spawn(file, args, { ...place, detached: true, stdio, windowsHide: true })
      .on('error', () => undefined)
      .unref();
  } finally {
    if (nothing !== undefined) closeSync(nothing);
  }
}

function replacingAll(replacement: number): ('ignore' | number)[] {
  const listed = attempt(() => readdirSync('/proc/self/fd').map(Number));
  const open = new Set(listed ?? Array(ASSUMED_DESCRIPTORS).keys());
  return Array.from({ length: Math.max(...open) + 1 }, (_, descriptor) =>
    descriptor > 2 && open.has(descriptor) ? replacement : 'ignore',
  );
}

export function startDetached(args: readonly string[]): void {
  spawnDetached([...systemHost.program(), ...args]);
}
