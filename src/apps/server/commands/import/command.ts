/** Adds the `import` command to a program that supports both the file backend and PostgreSQL. */
import type { Command } from 'commander';
import { declareOptions, gatherOptions } from '#command-line/options/option-table.js';
import type { Console } from '#command-line/program/console.js';
import { CHAIN_OPTIONS, IMPORT_OPTIONS, readImportOptions } from './options.js';

/** Declares the command. `hasChain` is whether the program's data includes an audit log. */
export function declareImport(
  program: Command,
  hasChain: boolean,
  console: Console,
  setExitCode: (exitCode: number) => void,
): void {
  const command = program
    .command('import')
    .description('Copy a stopped server’s data directory into a new database')
    .copyInheritedSettings(program);
  const table = [...IMPORT_OPTIONS, ...(hasChain ? CHAIN_OPTIONS : [])];
  declareOptions(command, table);
  command.action(async () => {
    const given = gatherOptions(command, table, console.environment);
    const options = readImportOptions(given, hasChain);
    const { runImport } = await import('./run-import.js');
    setExitCode(await runImport(options, program.name(), console));
  });
}
