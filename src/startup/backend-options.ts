/**
 * The storage and logging options shared by all servers, and their parsing. Pure: files are read
 * later.
 */

import type { GivenOptions, OptionSpec } from '#command-line/options/option-table.js';
import { parseWholeNumber, readPath } from '#command-line/options/option-values.js';
import { UsageError } from '#command-line/program/exit-codes.js';

/** The levels of pino. `silent` is for tests. */
export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

/** The embedded default: one process owns a directory. */
export interface FileBackendOptions {
  readonly kind: 'file';
  readonly dataDir: string;
}

/** Any number of replicas on one database. URLs come from files, never from options. */
export interface PostgresBackendOptions {
  readonly kind: 'postgres';
  readonly urlFile: string;
  /** A URL that bypasses the pooler, for LISTEN. If null, a pooled replica polls. */
  readonly directUrlFile: string | null;
  /** Behind a transaction pooler: no named prepared statements. */
  readonly pooled: boolean;
  /** For the whole process, including the elector and the listener. */
  readonly connectionsMax: number;
  /** Allows a non-loopback host without `sslmode=verify-full`. */
  readonly insecureTls: boolean;
  /** Migrates an outdated database at startup instead of failing. */
  readonly autoMigrate: boolean;
}

export type BackendOptions = FileBackendOptions | PostgresBackendOptions;

/**
 * Coarse bounds of `--database-max-conns`. `divideConnections` enforces the real minimum: 3 or 4
 * connections, plus 2 for each actor thread.
 */
const CONNECTION_BOUNDS = { min: 4, max: 1_000 };

const DATA = 'Storage:';

export const BACKEND_OPTIONS = [
  {
    name: 'data-dir',
    value: 'DIR',
    group: DATA,
    help: 'Use the file backend (single process); the directory is created if missing',
  },
  {
    name: 'database-url-file',
    value: 'FILE',
    group: DATA,
    help: 'File with the URL of a PostgreSQL database (any number of replicas)',
  },
  {
    name: 'auto-migrate',
    group: DATA,
    help: 'Migrate the database at startup (requires a role that can create tables)',
  },
  {
    name: 'database-direct-url-file',
    value: 'FILE',
    group: DATA,
    help: 'File with a direct URL that bypasses the pooler, for LISTEN (default: poll)',
  },
  {
    name: 'database-pooled',
    group: DATA,
    help: 'The URL points to a transaction pooler: disable named prepared statements',
  },
  {
    name: 'database-max-conns',
    value: 'N',
    group: DATA,
    help: 'Maximum database connections for the process (default 16)',
  },
  {
    name: 'database-insecure-tls',
    group: DATA,
    help: 'Allow a remote database without sslmode=verify-full',
  },
] as const satisfies ReadonlyArray<OptionSpec<string>>;

export type BackendOptionName = (typeof BACKEND_OPTIONS)[number]['name'];

export interface DevModeDefaults {
  /** Completes the error message that lists the storage options. */
  readonly hint: string;
  /** The option that enabled development mode, and its data directory. Absent if not enabled. */
  readonly devMode?: { readonly origin: string; readonly dataDir: string };
}

const DATABASE_ONLY = [
  'auto-migrate',
  'database-direct-url-file',
  'database-pooled',
  'database-max-conns',
  'database-insecure-tls',
] as const satisfies readonly BackendOptionName[];

export function readBackend(
  given: GivenOptions<BackendOptionName>,
  { hint, devMode }: DevModeDefaults,
): BackendOptions {
  const urlFile = readPath(given, 'database-url-file');
  const dataDir = readPath(given, 'data-dir');
  if (urlFile === undefined) {
    const stray = DATABASE_ONLY.find((name) => given.on(name) || given.text(name) !== undefined);
    if (stray !== undefined) {
      throw new UsageError(`${given.origin(stray)} requires --database-url-file`);
    }
    const found = dataDir ?? devMode?.dataDir;
    if (found !== undefined) return { kind: 'file', dataDir: found };
    throw new UsageError(
      `specify the storage: --data-dir DIR, --database-url-file FILE, or ${hint}`,
    );
  }
  const other = dataDir === undefined ? devMode?.origin : given.origin('data-dir');
  if (other !== undefined) {
    const names = `${other} and ${given.origin('database-url-file')}`;
    throw new UsageError(`${names} are mutually exclusive: choose one storage backend`);
  }
  return {
    kind: 'postgres',
    urlFile,
    directUrlFile: readPath(given, 'database-direct-url-file') ?? null,
    pooled: given.on('database-pooled'),
    connectionsMax: parseWholeNumber(
      given.origin('database-max-conns'),
      given.text('database-max-conns') ?? '16',
      CONNECTION_BOUNDS,
    ),
    insecureTls: given.on('database-insecure-tls'),
    autoMigrate: given.on('auto-migrate'),
  };
}
