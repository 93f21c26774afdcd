/** Starts background processes that outlive the hook or key helper that started them. */

import { type SpawnOptions, spawn } from 'node:child_process';
import { closeSync, openSync, readdirSync } from 'node:fs';
import { attempt } from './attempt.js';
import { systemHost } from './host.js';

/**
 * How many descriptors are assumed to be open if a sandbox hides `/proc`. Shells assign lower ones.
 */
const ASSUMED_DESCRIPTORS = 256;

/**
 * Starts a process with its own session and none of the caller's descriptors. A client would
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

/** Builds a `stdio` list that replaces every open descriptor above 2 with `replacement`. */
function replacingAll(replacement: number): ('ignore' | number)[] {
  const listed = attempt(() => readdirSync('/proc/self/fd').map(Number));
  const open = new Set(listed ?? Array(ASSUMED_DESCRIPTORS).keys());
  return Array.from({ length: Math.max(...open) + 1 }, (_, descriptor) =>
    descriptor > 2 && open.has(descriptor) ? replacement : 'ignore',
  );
}

/** Starts another `halod` in the background. */
export function startDetached(args: readonly string[]): void {
  spawnDetached([...systemHost.program(), ...args]);
}
