/** Runs a Commander program, and turns its result or error into an exit code. */

import { type Command, CommanderError } from 'commander';
import { type Console, withoutCredentials } from './console.js';
import { EXIT_DONE, EXIT_USAGE, exitCodeOf } from './exit-codes.js';

/** Declares a program's commands, which report a nonzero exit code through `setExitCode`. */
export type BuildProgram = (console: Console, setExitCode: (exitCode: number) => void) => Command;

/** Returns the exit code. A command's error is printed, not thrown. */
export async function runProgram(
  build: BuildProgram,
  args: readonly string[],
  console: Console,
): Promise<number> {
  let exitCode = EXIT_DONE;
  const program = build(console, (code) => {
    exitCode = code;
  });
  try {
    await program.parseAsync([...args], { from: 'user' });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT_DONE : EXIT_USAGE;
    const message = error instanceof Error ? error.message : 'failed';
    console.err(`${program.name()}: ${withoutCredentials(message)}\n`);
    return exitCodeOf(error);
  }
}
