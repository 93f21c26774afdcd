/** Declares `halo up`. */
import type { Command } from 'commander';
import { declareOptions, gatherOptions } from '#command-line/options/option-table.js';
import type { Console } from '#command-line/program/console.js';
import { UP_OPTIONS } from './flags.js';

/** Users try the server's options here, because its messages and its manual name them. */
const USAGE_HINT =
  '(set the server’s other options in server.env, such as HALO_POLICY_DIR; run with --help for ' +
  'usage)';

export function declareUp(
  program: Command,
  console: Console,
  setExitCode: (exitCode: number) => void,
): void {
  const command = program
    .command('up [dir]')
    .description('Run the server, gateway and console of a setup from `halo init`')
    .copyInheritedSettings(program)
    .showHelpAfterError(USAGE_HINT);
  declareOptions(command, UP_OPTIONS);
  command.action(async (directory?: string) => {
    const { runUp } = await import('./up.js');
    const given = gatherOptions(command, UP_OPTIONS, console.environment);
    setExitCode(await runUp(directory, given, console));
  });
}
