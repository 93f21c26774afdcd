/** The options of `halo-server migrate`. Pure: the URL is read later. */

import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { parsePath } from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';

export type MigrateAction = 'migrate' | 'plan' | 'check' | 'finish' | 'new-epoch';

export interface MigrateOptions {
  readonly action: MigrateAction;
  /** The database or, only for `finish`, the data directory of a stopped server. */
  readonly target: { readonly urlFile: string } | { readonly dataDir: string };
  readonly insecureTls: boolean;
  readonly json: boolean;
}

export const MIGRATE_OPTIONS = [
  {
    name: 'database-url-file',
    value: 'FILE',
    help: 'File with the database URL, for a role that can create tables',
  },
  {
    name: 'data-dir',
    value: 'DIR',
    help: 'Data directory of a stopped server (only with --finish)',
  },
  { name: 'plan', help: 'Show pending migrations without applying them' },
  { name: 'check', help: 'Check whether this version can use the database as it is' },
  {
    name: 'finish',
    help:
      'Switch to the newest record format after a rolling upgrade, once no older replica is ' +
      'running',
  },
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

const ACTIONS = ['plan', 'check', 'finish', 'new-epoch'] as const;

export function readMigrateOptions(given: GivenOptions<MigrateOptionName>): MigrateOptions {
  const chosen = ACTIONS.filter((action) => given.on(action));
  if (chosen.length > 1) {
    const names = chosen.map((action) => given.origin(action)).join(' and ');
    throw new UsageError(`${names} are mutually exclusive`);
  }
  const action = chosen[0] ?? 'migrate';
  return {
    action,
    target: readTarget(given, action),
    insecureTls: given.on('database-insecure-tls'),
    json: given.on('json'),
  };
}

function readTarget(
  given: GivenOptions<MigrateOptionName>,
  action: MigrateAction,
): MigrateOptions['target'] {
  const urlFile = given.text('database-url-file');
  const dataDir = given.text('data-dir');
  if (urlFile !== undefined && dataDir !== undefined) {
    const names = `${given.origin('database-url-file')} and ${given.origin('data-dir')}`;
    throw new UsageError(`${names} are mutually exclusive`);
  }
  if (urlFile !== undefined)
    return { urlFile: parsePath(given.origin('database-url-file'), urlFile) };
  if (dataDir === undefined) throw new UsageError('specify the database with --database-url-file');
  if (action !== 'finish')
    throw new UsageError('the file backend needs no migration: only --finish applies');
  return { dataDir: parsePath(given.origin('data-dir'), dataDir) };
}
