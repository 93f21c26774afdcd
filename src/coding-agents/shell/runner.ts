/**
 * The interface through which the readers of PowerShell and `cmd` report POSIX equivalents of their
 * commands. The POSIX reader (`script.ts`) implements it, so all languages yield the same facts.
 */

import { tooDeep } from '../hooks/actions.js';
import type { Files, Text } from '../hooks/files.js';
import type { Flow } from './flow.js';
import type { Pipe } from './pipe.js';

/**
 * The nesting limit for wrappers and shells combined. Each level repeats the text of the levels
 * inside it.
 */
export const DEPTH_MAX = 12;

export interface Runner {
  readonly files: Files;
  readonly flow: Flow;
  readonly pipe: Pipe;
  /** Adds a program with POSIX arguments. `key` identifies it in a chain. */
  run(words: readonly Text[], key?: object, input?: readonly Text[]): void;
  /** Adds the unknown program. */
  unknown(): void;
}

export function requireDepth(depth: number): void {
  if (depth > DEPTH_MAX) throw tooDeep();
}
