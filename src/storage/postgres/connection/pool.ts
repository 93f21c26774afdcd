/**
 * One thread's connection pool and statement execution. Every connection is pipelined: statements
 * sent together take one round trip, and each still has its own snapshot.
 *
 * These connections hold no session state, so they work behind a transaction pooler. Named prepared
 * statements are used only on direct connections.
 */
import pg from 'pg';
import { StoreError } from '../../store-error.js';
import {
  isSerializationFailure,
  losesStatements,
  outcomeUnknown,
  provesRollback,
  toStoreError,
} from '../database-error.js';
import { type Row, rawText } from '../row.js';
import { CONNECT_MAX_MS, directConfig } from './client-config.js';
import { type CurrentServer, type ServerRun, serverMovedError } from './current-server.js';
import { GuardedClient } from './guarded-client.js';
import { handshake, type QueryRow } from './handshake.js';
import type { QueryTimeout } from './query-timeout.js';
import { runStandalone, type Statement, type Transactor } from './transaction.js';

export type { Statement, Write } from './transaction.js';

/** Within this time a single statement answers; no transaction holds a lock for longer. */
export const STATEMENT_MAX_MS = 6_000;
/** More than there are replicas that write one row at once, each with a batch at a time. */
const STATEMENT_ATTEMPTS_MAX = 20;
/** An idle connection is closed after this: reconnecting costs milliseconds, so peaks decide. */
const IDLE_MAX_MS = 60_000;

/** What queries failed with, to be told apart from what the code around them throws. */
const queryErrors = new WeakSet<object>();

/** What the pool shares with its store. `pooled` says that the URL leads to a pooler. */
export interface ConnectionsOptions {
  readonly config: pg.ClientConfig;
  readonly connectionsMax: number;
  readonly pooled: boolean;
  readonly watch: QueryTimeout;
  readonly current: CurrentServer;
}

/** Connections for everything but catch-ups, and how often the database failed on them. */
export class Connections {
  private pool: pg.Pool;
  /** That was current when the pool was made. */
  private server: ServerRun;
  private readonly options: ConnectionsOptions;
  private readonly waiting = new Set<(error: unknown) => void>();
  /** Of those that are idle, when they were last heard of, and where they lead. */
  private readonly heard = new WeakMap<pg.PoolClient, { atMs: number; server: ServerRun }>();
  /** Reads that have no connection yet, by statement and values. */
  private readonly queuedReads = new Map<string, Promise<Row[]>>();
  private closing: Promise<void> | undefined;
  /** Failures of the database, whatever was asked; not what it refused. */
  errors = 0;

  constructor(options: ConnectionsOptions) {
    this.options = options;
    this.server = options.current.run;
    this.pool = this.newPool();
  }

  get open(): number {
    return this.pool.totalCount;
  }

  /** Hands a connection to `work`; one in an unknown state afterwards is destroyed. */
  async use<T>(work: (session: Session) => Promise<T>): Promise<T> {
    const { current, watch } = this.options;
    const session = await this.trusted();
    try {
      const result = await work(session);
      if (current.is(session.server)) return result;
      throw new StoreError(
        'outcome_unknown',
        'The database moved to another server during the operation.',
      );
    } catch (error) {
      throw this.failed(error);
    } finally {
      session.release();
      this.heard.set(session.client, { atMs: watch.nowMs(), server: session.server });
    }
  }

  /**
   * One statement that only reads. Rejects with a `StoreError`. Identical reads that queue for a
   * connection share one query, which is sent after all of them were requested.
   */
  read(statement: Statement, values: readonly unknown[]): Promise<Row[]> {
    if (this.waiting.size === 0 || !values.flat().every(survivesJson)) {
      return this.use((session) => single(session, statement, values));
    }
    const key = statement.text + JSON.stringify(values);
    const queued = this.queuedReads.get(key);
    if (queued !== undefined) return queued.then((rows) => [...rows]);
    const dequeue = (): void => {
      if (this.queuedReads.get(key) === rows) this.queuedReads.delete(key);
    };
    const rows = this.use((session) => {
      dequeue();
      return single(session, statement, values);
    });
    this.queuedReads.set(key, rows);
    rows.catch(dequeue);
    return rows.then((shared) => [...shared]);
  }

  /** One statement that writes: when its answer is lost, its outcome is unknown. */
  write(statement: Statement, values: readonly unknown[]): Promise<Row[]> {
    return this.use(async (session) => {
      const sent = !session.isBroken;
      try {
        return await single(session, statement, values);
      } catch (error) {
        if (sent && !provesRollback(error)) throw outcomeUnknown(error);
        throw error;
      }
    });
  }

  /** Counts a failure and gives it a code of the seam. */
  failed(error: unknown): unknown {
    if (!(error instanceof StoreError) && !queryErrors.has(error as object)) return error;
    const failure = this.closing === undefined ? toStoreError(error) : closedBefore(error);
    if (failure.code === 'store_unavailable' || failure.code === 'outcome_unknown') {
      this.errors += 1;
    }
    return failure;
  }

  /** Idempotent; rejects whoever waits for a connection. */
  close(): Promise<void> {
    this.closing ??= this.pool.end();
    this.rejectWaiting(storeClosedError());
    return this.closing;
  }

  private newPool(): pg.Pool {
    const { config, pooled, connectionsMax } = this.options;
    const pool = new pg.Pool({
      ...(pooled ? config : directConfig(config)),
      Client: GuardedClient,
      pipeline: true,
      max: connectionsMax,
      idleTimeoutMillis: IDLE_MAX_MS,
    });
    // An idle connection that breaks is gone from the pool by then; nobody waits for it.
    pool.on('error', () => {
      this.errors += 1;
    });
    return pool;
  }

  /** Lets go of those that may be half-open, up to all: each would cost a deadline. */
  private async trusted(): Promise<Session> {
    const { current, watch, connectionsMax } = this.options;
    for (let gone = 0; ; gone += 1) {
      const client = await this.acquire();
      const heard = this.heard.get(client);
      const session = new Session(client, heard?.server ?? current.run, this.options);
      if (heard === undefined) return this.greeted(session);
      const isSilent = gone < connectionsMax && watch.mayBeSilent(heard.atMs);
      if (!isSilent && current.is(heard.server)) return session;
      session.abandon();
      session.release();
    }
  }

  private async greeted(session: Session): Promise<Session> {
    if (session.isPooled) return session;
    const ask: QueryRow = async (text) =>
      (await session.send({ name: '', text }, [], CONNECT_MAX_MS))[0] ?? [];
    try {
      session.server = await handshake(ask);
      this.options.current.accept(session.server);
      return session;
    } catch (error) {
      session.abandon();
      session.release();
      throw this.failed(toStoreError(error));
    }
  }

  private acquire(): Promise<pg.PoolClient> {
    if (this.closing !== undefined) return Promise.reject(storeClosedError());
    this.leaveObsolete();
    return new Promise((resolve, reject) => {
      this.waiting.add(reject);
      this.pool.connect((error, client) => {
        const isAwaited = this.waiting.delete(reject);
        if (client === undefined) reject(this.failed(toStoreError(error)));
        else if (isAwaited) resolve(client);
        else client.release(true);
      });
    });
  }

  /** After a failover nothing is asked on connections from before, and none stays open. */
  private leaveObsolete(): void {
    const { current } = this.options;
    if (!current.is(this.server)) {
      this.rejectWaiting(serverMovedError());
      void this.pool.end();
      this.pool = this.newPool();
    }
    this.server = current.run;
  }

  /** The pool itself would leave those who wait for a connection waiting. */
  private rejectWaiting(error: StoreError): void {
    for (const reject of this.waiting) reject(error);
    this.waiting.clear();
  }
}

/**
 * A statement that met another on a row and was refused for it has done nothing, and starts over:
 * one of those that meet always gets through.
 */
async function single(
  session: Session,
  statement: Statement,
  values: readonly unknown[],
): Promise<Row[]> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await runStandalone(session, statement, values, STATEMENT_MAX_MS);
    } catch (error) {
      if (attempt === STATEMENT_ATTEMPTS_MAX || !isSerializationFailure(error)) throw error;
    }
  }
}

/** One connection while somebody uses it. */
export class Session implements Transactor {
  private failure: unknown;
  private unfinished = 0;
  private readonly onError = (error: unknown): void => {
    this.failure ??= error;
  };

  readonly isPooled: boolean;
  readonly current: CurrentServer;
  private readonly watch: QueryTimeout;

  constructor(
    readonly client: pg.PoolClient,
    /** Where it leads; behind a pooler, where each transaction has to lead. */
    public server: ServerRun,
    { pooled, current, watch }: ConnectionsOptions,
  ) {
    this.isPooled = pooled;
    this.current = current;
    this.watch = watch;
    client.on('error', this.onError);
  }

  /** What is sent on a broken connection never reaches the server. */
  get isBroken(): boolean {
    return this.failure !== undefined || this.stream.destroyed;
  }

  /** Rows in text form. Rejects with what pg rejects with. */
  async send(statement: Statement, values: readonly unknown[], boundMs: number): Promise<Row[]> {
    const query = {
      ...(this.isPooled ? {} : { name: statement.name }),
      text: statement.text,
      values: values as unknown[],
      rowMode: 'array' as const,
      types: rawText,
    };
    const result = await this.bounded(boundMs, () => this.client.query<(string | null)[]>(query));
    return result.rows;
  }

  /** Several statements without parameters in one message; the tag of the last is returned. */
  async script(text: string, boundMs: number): Promise<string> {
    const result = (await this.bounded(boundMs, () => this.client.query(text))) as
      | pg.QueryResult
      | pg.QueryResult[];
    return (Array.isArray(result) ? result.at(-1) : result)?.command ?? '';
  }

  /** What `ask` sends leaves in one piece: one system call, and one packet where it fits. */
  inOnePiece<T>(ask: () => T): T {
    this.stream.cork();
    try {
      return ask();
    } finally {
      this.stream.uncork();
    }
  }

  /** Ends the connection at once: the server rolls back what is open on it. */
  abandon(): void {
    this.failure ??= new Error('The connection was abandoned.');
    this.stream.destroy();
  }

  /** Gives the connection back, unless it is broken, busy or in a transaction. */
  release(): void {
    const isIdle = this.unfinished === 0 && this.client.getTransactionStatus() === 'I';
    const unfit = this.isBroken || !isIdle;
    if (unfit) this.abandon();
    this.client.release(unfit);
    this.client.removeListener('error', this.onError);
  }

  private get stream(): pg.Connection['stream'] {
    return this.client.connection.stream;
  }

  private async bounded<T>(boundMs: number, ask: () => Promise<T>): Promise<T> {
    const entry = this.watch.begin(boundMs, () => this.abandon());
    this.unfinished += 1;
    try {
      return await ask();
    } catch (error) {
      queryErrors.add(error as object);
      if (losesStatements(error)) this.abandon();
      throw error;
    } finally {
      this.unfinished -= 1;
      this.watch.end(entry);
    }
  }
}

/** What every call on a store that was closed rejects with. */
export function storeClosedError(): StoreError {
  return new StoreError('store_unavailable', 'Storage is closed.');
}

function closedBefore(error: unknown): StoreError {
  return error instanceof StoreError ? error : storeClosedError();
}

/** Whether different values of this kind always have different JSON. */
function survivesJson(value: unknown): boolean {
  return typeof value === 'string' || Number.isFinite(value) || Buffer.isBuffer(value);
}
