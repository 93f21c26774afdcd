/**
 * The storage and logging options shared by all servers, and their parsing. Pure: files are read
 * later.
 */
import { UsageError } from '../command-line/exit-codes.js';
import type { GivenOptions, OptionSpec } from '../command-line/option-table.js';
import { parsePath, parseWholeNumber } from '../command-line/option-values.js';

/** As pino names them; `silent` for tests. */
export const LOG_LEVELS = ['trace', 'debug', 'info', 'warn', 'error', 'fatal', 'silent'] as const;
/** One of `LOG_LEVELS`. */
export type LogLevel = (typeof LOG_LEVELS)[number];

/** The embedded default: one process owns a directory. */
export interface FileBackendOptions {
  readonly kind: 'file';
  readonly dataDir: string;
}

/** Any number of replicas on one database. The URLs stand in the files, never in an option. */
export interface PostgresBackendOptions {
  readonly kind: 'postgres';
  readonly urlFile: string;
  /** A connection past the pooler, for LISTEN; null: poll. */
  readonly directUrlFile: string | null;
  /** Behind a transaction pooler: no named prepared statements. */
  readonly pooled: boolean;
  /** The whole process's, the elector's and the listener's included. */
  readonly connectionsMax: number;
  /** Lets a URL to a host that is not loopback do without `sslmode=verify-full`. */
  readonly insecureTls: boolean;
  /** Migrates at start instead of refusing a database that is behind. */
  readonly autoMigrate: boolean;
}

/** Where the data of a process lives. */
export type BackendOptions = FileBackendOptions | PostgresBackendOptions;

/**
 * A first look only: a replica needs 5 or 6 at the least, and more with each actor thread, which
 * `divideConnections` checks. Above the maximum, a database has better uses.
 */
const CONNECTION_BOUNDS = { min: 4, max: 1_000 };

const DATA = 'Storage:';

/** Those that say where the data is. */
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

/** The name of one of them. */
export type BackendOptionName = (typeof BACKEND_OPTIONS)[number]['name'];

/** How a program is tried without saying where its data lives. */
export interface DevModeDefaults {
  /** Ends the sentence that says what may be given. */
  readonly hint: string;
  /** The option that asks for it and where the data then lives; absent: it was not asked for. */
  readonly asked?: { readonly origin: string; readonly dataDir: string };
}

const DATABASE_ONLY = [
  'auto-migrate',
  'database-direct-url-file',
  'database-pooled',
  'database-max-conns',
  'database-insecure-tls',
] as const satisfies readonly BackendOptionName[];

/** Throws `UsageError` for no place, for two, and for what fits only a database. */
export function readBackend(
  given: GivenOptions<BackendOptionName>,
  { hint, asked }: DevModeDefaults,
): BackendOptions {
  const urlFile = readPath(given, 'database-url-file');
  const dataDir = readPath(given, 'data-dir');
  if (urlFile === undefined) {
    const stray = DATABASE_ONLY.find((name) => given.on(name) || given.text(name) !== undefined);
    if (stray !== undefined) {
      throw new UsageError(`${given.origin(stray)} requires --database-url-file`);
    }
    const found = dataDir ?? asked?.dataDir;
    if (found !== undefined) return { kind: 'file', dataDir: found };
    throw new UsageError(
      `specify the storage: --data-dir DIR, --database-url-file FILE, or ${hint}`,
    );
  }
  const other = dataDir === undefined ? asked?.origin : given.origin('data-dir');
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

/** A path that was given, or undefined. */
export function readPath<Name extends string>(
  given: GivenOptions<Name>,
  name: Name,
): string | undefined {
  const text = given.text(name);
  return text === undefined ? undefined : parsePath(given.origin(name), text);
}
