/**
 * The command line of `halo-shadow`, which replays production requests on other models (candidates)
 * within a budget. It declares `serve`, and adds the commands of `commands.ts`.
 */

import { Command } from 'commander';
import { declareImport } from '#apps/server/commands/import/command.js';
import { declareOptions, gatherOptions } from '#command-line/options/option-table.js';
import { applyConsole, type Console } from '#command-line/program/console.js';
import { runProgram } from '#command-line/program/run-program.js';
import { packageVersion } from '#command-line/program/version.js';
import { readShadowOptions, SHADOW_OPTIONS } from '../options.js';
import { SHADOW_COMMANDS } from './commands.js';

const EPILOGUE = `
Every option can also be set as an environment variable, such as
HALO_CONFIG_FILE for --config-file. Secrets are read only from files.
Exit codes: 0 success, 1 failure, 2 usage error, 3 rejected (data directory in
use).
`;

export function runHaloShadow(args: readonly string[], console: Console): Promise<number> {
  return runProgram(buildProgram, args, console);
}

function buildProgram(console: Console, setExitCode: (exitCode: number) => void): Command {
  const program = applyConsole(new Command('halo-shadow'), console)
    .description(
      'Send shadow traffic: replay production requests on other models, within a budget.',
    )
    .version(packageVersion())
    .addHelpText('afterAll', EPILOGUE);
  const serve = program
    .command('serve')
    .description(
      'Run a worker that accepts jobs and calls candidates; workers can share a database',
    )
    .copyInheritedSettings(program);
  declareOptions(serve, SHADOW_OPTIONS);
  serve.action(async () => {
    const options = readShadowOptions(gatherOptions(serve, SHADOW_OPTIONS, console.environment));
    const { runService } = await import('#startup/run-service.js');
    const { ShadowService } = await import('../shadow-service.js');
    setExitCode(await runService(options, (log) => new ShadowService(options, log)));
  });
  declareImport(program, false, console, setExitCode);
  for (const { name, description, options, run } of SHADOW_COMMANDS) {
    const command = program.command(name).description(description).copyInheritedSettings(program);
    declareOptions(command, options);
    command.action(() => run(gatherOptions(command, options, console.environment), console));
  }
  return program;
}
