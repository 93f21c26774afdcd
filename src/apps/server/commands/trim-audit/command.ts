/** Declares `halo-server trim-audit`. */
import type { Command } from 'commander';
import { readAuditRetention } from '#actors/audit-retention/options.js';
import { declareOptions, gatherOptions } from '#command-line/options/option-table.js';
import { parsePath } from '#command-line/options/option-values.js';
import type { Console } from '#command-line/program/console.js';
import { UsageError } from '#command-line/program/exit-codes.js';

export const TRIM_OPTIONS = [
  { name: 'database-url-file', value: 'FILE', help: 'File with the URL of the tables’ owner' },
  { name: 'audit-archive-dir', value: 'DIR', help: 'Directory that the servers archive to' },
  { name: 'audit-archive-after', value: 'DURATION', help: 'Never remove a younger record' },
  { name: 'database-insecure-tls', help: 'Allow a remote database without sslmode=verify-full' },
] as const;

export function declareTrimAudit(program: Command, console: Console): void {
  const command = program
    .command('trim-audit')
    .description('Remove archived audit records from a database whose serving role may not')
    .copyInheritedSettings(program);
  declareOptions(command, TRIM_OPTIONS);
  command.action(async () => {
    const given = gatherOptions<string>(command, TRIM_OPTIONS, console.environment);
    const url = given.text('database-url-file');
    const { directory, archiveAfterMs = 0 } = readAuditRetention(given, undefined) ?? {};
    if (url === undefined || directory === undefined) {
      throw new UsageError(
        'specify --database-url-file, --audit-archive-dir and --audit-archive-after',
      );
    }
    const urlFile = parsePath(given.origin('database-url-file'), url);
    const where = { urlFile, insecureTls: given.on('database-insecure-tls') };
    const { trimAudit } = await import('./trim-audit.js');
    const removed = await trimAudit(where, directory, archiveAfterMs);
    console.out(`Removed ${removed.toLocaleString('en-US')} archived audit records.\n`);
  });
}
