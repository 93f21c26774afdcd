/**
 * Creates the package managers' cache directories that a profile makes writable in a coding agent's
 * sandbox. Commands in the sandbox could not create them.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../attempt.js';

/** The known caches. Only these are created, because another writable path can be a file. */
const CACHES = [
  '.npm/_cacache',
  '.npm/_logs',
  '.yarn/berry',
  '.cache/yarn',
  '.local/share/pnpm/store',
  '.bun/install/cache',
  '.cache/node-gyp',
  '.cache/pip',
  '.cache/uv',
  '.cache/go-build',
  'go/pkg',
  '.cargo/registry',
  '.cargo/git',
  '.m2/repository',
];
const MACOS_CACHES = [
  'Library/Caches/Yarn',
  'Library/pnpm/store',
  'Library/Caches/node-gyp',
  'Library/Caches/pip',
  'Library/Caches/go-build',
];

/** Creates the known caches in `writable`. After a failure, the package manager reports its own. */
export function createCaches(
  writable: readonly unknown[],
  home: string,
  platform: NodeJS.Platform,
): void {
  for (const cache of platform === 'darwin' ? [...CACHES, ...MACOS_CACHES] : CACHES) {
    if (!writable.includes(`~/${cache}`)) continue;
    attempt(() => mkdirSync(join(home, cache), { recursive: true }));
  }
}
