/** OpenCode attaches the files that a sub-agent's prompt mentions, without calling a tool. */
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';

/** Must find the same names as OpenCode. A period that ends a sentence is not part of one. */
const MENTION = /(?<![\w`])@(\.?[^\s`,.]*(?:\.[^\s`,.]+)*)/g;

/** A name that is no file, such as that of an agent or a package, stays text. */
export function mentionedFiles(prompt: string, worktree: string, home: string): string[] {
  const names = new Set(Array.from(prompt.matchAll(MENTION), ([, name = '']) => name));
  return [...names]
    .filter((name) => name !== '')
    .map((name) => (name.startsWith('~/') ? join(home, name.slice(2)) : resolve(worktree, name)))
    .filter((path) => existsSync(path));
}
