/**
 * Runs another program with a timeout, and returns its output and a one-line reason for a failure.
 */
import { execFile } from 'node:child_process';
import type { Console } from '#command-line/program/console.js';

/** The timeout. It is longer than `halod token` retries during a server restart. */
const COMMAND_MS_MAX = 30_000;

export interface CommandResult {
  readonly out: string;
  /** Why the program failed. Undefined if it exited with code 0. */
  readonly failure?: string;
  /** Whether the program, or one that it needs, was not found. */
  readonly isMissing?: boolean;
}

/** Runs an argument list directly, or a string in the shell. Never rejects. */
export function runCommand(
  command: string | readonly string[],
  env: Console['environment'],
  cwd?: string,
): Promise<CommandResult> {
  const shell = typeof command === 'string';
  const [file = '', ...args] = shell ? [command] : command;
  const options = { env, cwd, shell, timeout: COMMAND_MS_MAX, windowsHide: true };
  return new Promise((resolve) => {
    const child = execFile(file, args, options, (error, out, err) => {
      if (error === null) return resolve({ out });
      const lines = err.trim().split(/\r?\n/);
      const noModule = lines.find((line) => line.includes('Cannot find module'));
      const fallback = error.killed ? 'it did not end in time' : `${file}: ${error.code}`;
      const isMissing = noModule !== undefined || ['ENOENT', 126, 127].includes(error.code ?? '');
      resolve({ out, failure: noModule ?? (lines.at(-1) || fallback), isMissing });
    });
    child.stdin?.on('error', () => undefined).end();
  });
}
