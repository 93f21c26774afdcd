/**
 * Finds the files that a sub-agent's prompt mentions as `@path`. OpenCode attaches them without
 * calling a tool, so the hook decides them as reads.
 */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** Must find the same names as OpenCode. A period that ends a sentence is not part of one. */
const MENTION = /(?<![\w`])@(\.?[^\s`,.]*(?:\.[^\s`,.]+)*)/g;

/** Returns the mentioned paths that exist. Any other name, such as an agent's, stays text. */
export function mentionedFiles(prompt: string, worktree: string, home: string): string[] {
  const names = new Set(Array.from(prompt.matchAll(MENTION), ([, name = '']) => name));
  return [...names]
    .filter((name) => name !== '')
    .map((name) => (name.startsWith('~/') ? join(home, name.slice(2)) : resolve(worktree, name)))
    .filter((path) => existsSync(path));
}
