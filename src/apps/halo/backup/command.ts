/** Declares `halo backup` and `halo restore`. */
import type { Command } from 'commander';
import { declareOptions, gatherOptions } from '#cli/options/option-table.js';
import { parsePath } from '#cli/options/option-values.js';
import type { Console } from '#cli/program/console.js';

const BACKUP_OPTIONS = [
  { name: 'with-keys', help: 'Include the signing key, tokens and provider keys' },
] as const;

const RESTORE_OPTIONS = [
  {
    name: 'audit-log',
    value: 'FILE',
    repeats: true,
    help: 'Export, sink file or archive directory with the changes since the backup; repeatable',
  },
  {
    name: 'accept-lost-changes',
    help: 'Restore even if some later changes cannot be reapplied',
  },
  { name: 'dry-run', help: 'Verify the backup and list what would be reapplied' },
] as const;

export function declareBackup(
  program: Command,
  console: Console,
  setExitCode: (exitCode: number) => void,
): void {
  const backup = program
    .command('backup <folder> [dir]')
    .description('Copy a setup and its data to a new folder, also while `halo up` runs')
    .copyInheritedSettings(program);
  declareOptions(backup, BACKUP_OPTIONS);
  backup.action(async (folder: string, directory?: string) => {
    const { runBackup } = await import('./backup.js');
    const withKeys = gatherOptions(backup, BACKUP_OPTIONS, {}).on('with-keys');
    setExitCode(
      await runBackup({ folder: parsePath('FOLDER', folder), directory, withKeys }, console),
    );
  });

  const restore = program
    .command('restore <folder> [dir]')
    .description('Replace a stopped setup’s data with a backup, and reapply later revocations')
    .copyInheritedSettings(program);
  declareOptions(restore, RESTORE_OPTIONS);
  restore.action(async (folder: string, directory?: string) => {
    const { runRestore } = await import('./restore.js');
    const given = gatherOptions(restore, RESTORE_OPTIONS, {});
    const auditLogs = given.text('audit-log')?.split('\n') ?? [];
    const request = {
      folder: parsePath('FOLDER', folder),
      directory,
      auditLogs: auditLogs.map((path) => parsePath('--audit-log', path)),
      acceptsLoss: given.on('accept-lost-changes'),
      isDry: given.on('dry-run'),
    };
    await runRestore(request, console);
  });
}
