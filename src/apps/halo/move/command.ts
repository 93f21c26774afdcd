/** Declares `halo move-to-postgres`. */
import type { Command } from 'commander';
import { givenPath } from '#command-line/options/data-location.js';
import { declareOptions, gatherOptions } from '#command-line/options/option-table.js';
import type { Console } from '#command-line/program/console.js';

const OPTIONS = [
  {
    name: 'database-url-file',
    value: 'FILE',
    help: 'File with the URL that the server will use (default DIR/secrets/database-url)',
  },
  {
    name: 'owner-url-file',
    value: 'FILE',
    help:
      'File with the URL for the role that owns the tables (default DIR/secrets/owner-url if it ' +
      'exists, or else the server’s URL)',
  },
  { name: 'database-insecure-tls', help: 'Allow a remote database without sslmode=verify-full' },
] as const;

export function declareMove(
  program: Command,
  console: Console,
  setExitCode: (exitCode: number) => void,
): void {
  const command = program
    .command('move-to-postgres [dir]')
    .description('Move a setup’s data to a new database')
    .copyInheritedSettings(program);
  declareOptions(command, OPTIONS);
  command.action(async (directory?: string) => {
    const { runMove } = await import('./move.js');
    const given = gatherOptions(command, OPTIONS, {});
    const request = {
      directory,
      urlFile: givenPath(given, 'database-url-file'),
      ownerUrlFile: givenPath(given, 'owner-url-file'),
      insecureTls: given.on('database-insecure-tls'),
    };
    setExitCode(await runMove(request, console));
  });
}
