/** The PostgreSQL of a load run: one server, with a database per installation or baseline. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { digestOf } from '#identity/secrets.js';
import { findPostgres } from '#test/fixtures/postgres/binaries.js';
import type { DistantDatabase } from '#test/fixtures/postgres/distant-database.js';
import { type PostgresServer, startPostgres } from '#test/fixtures/postgres/server.js';
import type { LoadDevice } from '../data/devices.js';
import type { LoadOptions } from '../harness/options.js';
import { treeCpuMs } from '../harness/process-usage.js';
import type { RunContext } from '../harness/run-context.js';
import { startNetwork } from './database-network.js';

/** Two pools of 16 for each of 8 replicas, the baseline's 16, and the superuser's. */
const CONNECTIONS_MAX = 300;
/** Rows per INSERT: a few hundred kilobytes of parameters. */
const ROWS_PER_INSERT = 5_000;
const SEGMENT_MB = 16;
/** As many as the default `max_wal_size` lets PostgreSQL keep. */
const RECYCLED_SEGMENTS = 64;

/**
 * Starts PostgreSQL for a profile with a Fastify baseline, and stops it when the run ends. With the
 * file backend only that baseline needs it, so a machine without PostgreSQL gets undefined and a
 * note in the report.
 */
export async function startDatabasesIfAvailable(
  { backend }: Pick<LoadOptions, 'backend'>,
  context: Pick<RunContext, 'directory' | 'progress' | 'note' | 'onEnd'>,
  findServer: () => Promise<unknown> = findPostgres,
): Promise<LoadDatabases | undefined> {
  if (backend === 'file') {
    try {
      await findServer();
    } catch (error) {
      context.progress(error instanceof Error ? error.message : String(error));
      context.note(
        'PostgreSQL is unavailable, so this run has no Fastify baseline or its targets.',
      );
      return undefined;
    }
  }
  const databases = await LoadDatabases.start(context.directory);
  context.onEnd(() => databases.stop());
  return databases;
}

export class LoadDatabases {
  private constructor(
    private readonly server: PostgresServer,
    private readonly directory: string,
    readonly network: DistantDatabase | undefined,
  ) {}

  /** Enables fsync, as in production. */
  static async start(directory: string, env: Record<string, string> = {}): Promise<LoadDatabases> {
    await findPostgres().catch((cause: unknown) => {
      throw new Error('This run cannot start without PostgreSQL', { cause });
    });
    const server = await startPostgres({ fsync: true, maxConnections: CONNECTIONS_MAX, env });
    return new LoadDatabases(server, directory, await startNetwork(server));
  }

  /** The server version for the report, such as "18.0". */
  async version(): Promise<string> {
    const rows = await this.server.sql("SELECT current_setting('server_version') AS version");
    return String(rows[0]?.['version']);
  }

  /** Used to measure the disk's fsync latency. */
  get dataDirectory(): string {
    return this.server.dataDir;
  }

  /**
   * Completed transactions in a database so far, including autocommit statements. The statistics
   * lag by up to a second.
   */
  async transactions(database: string): Promise<number> {
    const rows = await this.server.sql(
      `SELECT xact_commit + xact_rollback AS ended FROM pg_stat_database
       WHERE datname = '${database}'`,
    );
    return Number(rows[0]?.['ended']);
  }

  /** The size of a database's tables and indexes, without the write-ahead log. */
  async bytes(database: string): Promise<number> {
    const rows = await this.server.sql(`SELECT pg_database_size('${database}') AS bytes`);
    return Number(rows[0]?.['bytes']);
  }

  /**
   * Leaves recycled segments of the write-ahead log, as an installation that has run for a while
   * has. A new server fills each new segment with zeros, and every commit waits for that.
   */
  async recycleWal(): Promise<void> {
    const { server } = this;
    await server.sql(`ALTER SYSTEM SET min_wal_size = '${RECYCLED_SEGMENTS * SEGMENT_MB}MB'`);
    // A checkpoint during the loop would recycle segments early, and leave only half as many.
    await server.sql(`ALTER SYSTEM SET max_wal_size = '${4 * RECYCLED_SEGMENTS * SEGMENT_MB}MB'`);
    await server.sql('SELECT pg_reload_conf()');
    for (let segment = 0; segment < RECYCLED_SEGMENTS; segment += 1) {
      await server.sql("SELECT pg_logical_emit_message(false, 'load', ''), pg_switch_wal()");
    }
    await server.sql('CHECKPOINT');
    await server.sql('ALTER SYSTEM RESET max_wal_size');
    await server.sql('SELECT pg_reload_conf()');
  }

  /** Does now what autovacuum would do soon after a bulk load. */
  async analyze(database: string): Promise<void> {
    await this.server.sql('VACUUM ANALYZE', database);
  }

  /** Creates a role and a database with that name. Returns the path of a file with its URL. */
  async create(name: string): Promise<string> {
    await this.server.sql(`CREATE ROLE ${name} LOGIN PASSWORD '${name}'`);
    await this.server.sql(`CREATE DATABASE ${name} OWNER ${name}`);
    const file = join(this.directory, `${name}.url`);
    const url = this.server.url(name, name, name);
    writeFileSync(file, `${this.network?.proxy.urlOf(url) ?? url}\n`, { mode: 0o600 });
    return file;
  }

  /** The baseline's table, with the same devices as Halos has. */
  async fillBaseline(name: string, devices: readonly LoadDevice[]): Promise<void> {
    const client = new pg.Client({ connectionString: this.server.url(name, name, name) });
    await client.connect();
    try {
      await client.query(
        'CREATE TABLE devices (digest text PRIMARY KEY, id text NOT NULL, "user" text NOT NULL)',
      );
      for (let start = 0; start < devices.length; start += ROWS_PER_INSERT) {
        const page = devices.slice(start, start + ROWS_PER_INSERT);
        await client.query(
          'INSERT INTO devices SELECT * FROM unnest($1::text[], $2::text[], $3::text[])',
          [
            page.map(({ credential }) => digestOf(credential)),
            page.map(({ id }) => id),
            page.map(({ user }) => user),
          ],
        );
      }
      await client.query('ANALYZE devices');
    } finally {
      await client.end();
    }
  }

  /**
   * Times a server-side COPY of these tables from files, in one transaction. The tables in `to`
   * must exist and be empty.
   */
  async secondsToCopy(tables: readonly string[], from: string, to: string): Promise<number> {
    const fileOf = (table: string): string => `'${join(this.server.dataDir, `${table}.copy`)}'`;
    for (const table of tables) await this.server.sql(`COPY ${table} TO ${fileOf(table)}`, from);
    const copies = tables.map((table) => `COPY ${table} FROM ${fileOf(table)}`);
    const startMs = performance.now();
    await this.server.sql(['BEGIN', ...copies, 'COMMIT'].join('; '), to);
    return (performance.now() - startMs) / 1_000;
  }

  cpuMs(): number {
    return treeCpuMs(this.server.pid);
  }

  async stop(): Promise<void> {
    await this.network?.proxy.stop();
    await this.server.stop('fast');
  }
}
