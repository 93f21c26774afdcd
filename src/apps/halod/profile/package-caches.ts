/** Creates the package caches that a sandbox leaves writable. It cannot create them itself. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { attempt } from '../attempt.js';

/** Only known directories are created, because another writable path can be a file. */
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

/** A failure is ignored: the package manager then names the directory in its own error. */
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
