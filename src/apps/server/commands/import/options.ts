/** The options of `halo-server import` and `halo-shadow import`. Pure: files are read later. */
import { join } from 'node:path';
import { CHECKPOINTS_NAME, SIGNING_KEY_NAME } from '#command-line/options/data-location.js';
import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { parsePath } from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';

export interface ImportOptions {
  readonly dataDir: string;
  readonly urlFile: string;
  readonly insecureTls: boolean;
  readonly hasChain: boolean;
  readonly signingKeyFile: string;
  readonly checkpointFile: string;
  /** Leaves a marker file that prevents servers from starting on the directory. */
  readonly retire: boolean;
  readonly json: boolean;
}

export const IMPORT_OPTIONS = [
  {
    name: 'from-data-dir',
    value: 'DIR',
    help: 'Data directory of a stopped server (only read)',
  },
  {
    name: 'database-url-file',
    value: 'FILE',
    help: 'File with the URL of a new, migrated database, for the role that owns its tables',
  },
  {
    name: 'retire',
    help: 'After the import, leave a file in DIR that prevents servers from starting on it',
  },
  {
    name: 'database-insecure-tls',
    help: 'Allow a remote database without sslmode=verify-full',
  },
  { name: 'json', help: 'Print JSON output' },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

export const CHAIN_OPTIONS = [
  {
    name: 'signing-key-file',
    value: 'FILE',
    help: `The server’s signing key (default DIR/${SIGNING_KEY_NAME})`,
  },
  {
    name: 'checkpoint-file',
    value: 'FILE',
    help: `The server’s published audit log checkpoints (default DIR/${CHECKPOINTS_NAME})`,
  },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

type Given = GivenOptions<
  (typeof IMPORT_OPTIONS)[number]['name'] | (typeof CHAIN_OPTIONS)[number]['name']
>;

export function readImportOptions(given: Given, hasChain: boolean): ImportOptions {
  const dataDir = readPath(given, 'from-data-dir');
  const urlFile = readPath(given, 'database-url-file');
  if (dataDir === undefined)
    throw new UsageError('specify the data directory to import: --from-data-dir DIR');
  if (urlFile === undefined) throw new UsageError('specify the database: --database-url-file FILE');
  return {
    dataDir,
    urlFile,
    insecureTls: given.on('database-insecure-tls'),
    hasChain,
    signingKeyFile: readPath(given, 'signing-key-file') ?? join(dataDir, SIGNING_KEY_NAME),
    checkpointFile: readPath(given, 'checkpoint-file') ?? join(dataDir, CHECKPOINTS_NAME),
    retire: given.on('retire'),
    json: given.on('json'),
  };
}

function readPath(given: Given, name: Parameters<Given['text']>[0]): string | undefined {
  const text = given.text(name);
  return text === undefined ? undefined : parsePath(given.origin(name), text);
}
