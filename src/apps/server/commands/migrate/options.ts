/** The options of `halo-server migrate`. Pure: the URL is read later. */

import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { parsePath } from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';

export type DatabaseAction = 'migrate' | 'plan' | 'check' | 'new-epoch';

export interface MigrateOptions {
  readonly action: DatabaseAction;
  readonly urlFile: string;
  readonly insecureTls: boolean;
  readonly json: boolean;
}

export const MIGRATE_OPTIONS = [
  {
    name: 'database-url-file',
    value: 'FILE',
    help: 'File with the database URL, for a role that can create tables',
  },
  { name: 'plan', help: 'Show pending migrations without applying them' },
  { name: 'check', help: 'Check whether this version can use the database as it is' },
  {
    name: 'new-epoch',
    help:
      'Start a new epoch after a restore that no running replica saw, before starting the first ' +
      'replica',
  },
  {
    name: 'database-insecure-tls',
    help: 'Allow a remote database without sslmode=verify-full',
  },
  { name: 'json', help: 'Print JSON output' },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

export type MigrateOptionName = (typeof MIGRATE_OPTIONS)[number]['name'];

const ACTIONS = ['plan', 'check', 'new-epoch'] as const;

export function readMigrateOptions(given: GivenOptions<MigrateOptionName>): MigrateOptions {
  const chosen = ACTIONS.filter((action) => given.on(action));
  if (chosen.length > 1) {
    const names = chosen.map((action) => given.origin(action)).join(' and ');
    throw new UsageError(`${names} are mutually exclusive`);
  }
  const action = chosen[0] ?? 'migrate';
  const path = given.text('database-url-file');
  if (path === undefined) throw new UsageError('specify the database with --database-url-file');
  const urlFile = parsePath(given.origin('database-url-file'), path);
  const insecureTls = given.on('database-insecure-tls');
  return { action, urlFile, insecureTls, json: given.on('json') };
}
