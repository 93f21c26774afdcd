/**
 * One thread's connection pool and statement execution. Every connection is pipelined: statements
 * sent together take one round trip, and each still has its own snapshot.
 *
 * These connections hold no session state, so they work behind a transaction pooler. Named prepared
 * statements are used only on direct connections.
 */
import type pg from 'pg';
import type { Statement } from '../../sql.js';
import { type Row, rawText } from '../../sql.js';
import { StoreError } from '../../store-error.js';
import {
  isReadOnlyError,
  isSerializationFailure,
  losesStatements,
  outcomeUnknown,
  provesRollback,
  toStoreError,
} from '../database-error.js';
import { CONNECT_MAX_MS, directConfig } from './client-config.js';
import { ClientPool } from './client-pool.js';
import { type CurrentServer, type ServerRun, serverMovedError } from './current-server.js';
import { handshake, type QueryRow } from './handshake.js';
import type { QueryTimeout } from './query-timeout.js';
import { requireStandby, unconfirmedError } from './standby.js';
import { END_READ_ONLY_SESSION, runStandalone, type Transactor } from './transaction.js';

export type { Write } from './transaction.js';
export type { Statement };

/** The client's timeout for a single statement: a second more than the server's. */
export const STATEMENT_MAX_MS = 6_000;
/** More than the number of replicas that can contend for one row. */
const STATEMENT_ATTEMPTS_MAX = 20;
/** PgBouncer's default number of sessions, all of which a write freeze can leave read-only. */
const READ_ONLY_ATTEMPTS_MAX = 20;

/** Errors from queries, to distinguish them from errors of the surrounding code. */
const queryErrors = new WeakSet<object>();

export interface ConnectionsOptions {
  readonly config: pg.ClientConfig;
  readonly connectionsMax: number;
  readonly pooled: boolean;
  readonly watch: QueryTimeout;
  readonly current: CurrentServer;
}

/** The store's pool, for everything except catch-up reads, which have a dedicated connection. */
export class Connections {
  private pool: ClientPool;
  /** Whether a connection of this pool has completed its handshake. */
  private isIdentified = false;
  /** The server that was current when the pool was created. */
  private server: ServerRun;
  private readonly options: ConnectionsOptions;
  private readonly waiting = new Set<(error: unknown) => void>();
  /** When each idle connection was last used, and which server it reaches. */
  private readonly lastUsed = new WeakMap<pg.PoolClient, { atMs: number; server: ServerRun }>();
  /** Reads that are waiting for a connection, by statement and values. */
  private readonly queuedReads = new Map<string, Promise<Row[]>>();
  /** Sessions whose callers have given up, while their commits wait for the standby. */
  private readonly parked = new Set<Session>();
  private closing: Promise<void> | undefined;
  /** Counts outages and unknown outcomes, but not rejected statements. */
  errors = 0;

  constructor(options: ConnectionsOptions) {
    this.options = options;
    this.server = options.current.run;
    this.pool = this.newPool();
  }

  get open(): number {
    return this.pool.open;
  }

  /**
   * Runs `work` on a connection, and destroys the connection if its state is unknown afterward. If
   * a past write freeze has left the connection read-only, `work` runs again on another.
   */
  async use<T>(work: (session: Session) => Promise<T>): Promise<T> {
    const { current, watch } = this.options;
    for (let attempt = 1; ; attempt += 1) {
      const session = await this.checkOut();
      try {
        const result = await work(session);
        if (current.is(session.server)) return result;
        throw new StoreError(
          'outcome_unknown',
          'The database moved to another server during the operation.',
        );
      } catch (error) {
        if (!isReadOnlyError(error)) throw this.failed(error);
        await session.discardAsReadOnly();
        const mayBeOld = session.isPooled || this.lastUsed.has(session.client);
        const retries = mayBeOld && current.rules.isWritable && attempt < READ_ONLY_ATTEMPTS_MAX;
        if (!retries) throw this.failed(error);
      } finally {
        if (session.isParked) this.parked.add(session);
        else session.release();
        this.lastUsed.set(session.client, { atMs: watch.nowMs(), server: session.server });
      }
    }
  }

  /** As `use`, for work that commits. Rejects with `store_unavailable` while that would not end. */
  async useToWrite<T>(work: (session: Session) => Promise<T>): Promise<T> {
    const { current } = this.options;
    // Checked before and after the wait for a connection, since waiting commits can hold them all.
    requireStandby(current);
    return this.use((session) => {
      requireStandby(current);
      return work(session);
    });
  }

  /** Opens a connection unless one is open. */
  async ensureOpen(): Promise<void> {
    if (this.open === 0) await this.use(async () => undefined);
  }

  /** Replaces the pool if its server was replaced, or is waiting for its clients to leave. */
  closeIfObsolete(): void {
    const { current, pooled } = this.options;
    if (!current.rules.awaitsStandby || current.rules.disconnects) this.closeParked();
    const delaysShutdown = !pooled && current.rules.disconnects && this.isIdentified;
    if (delaysShutdown || !current.is(this.server)) {
      this.rejectWaiting(delaysShutdown ? shuttingDownError() : serverMovedError());
      void this.pool.end();
      this.pool = this.newPool();
      this.isIdentified = false;
    }
    this.server = current.run;
  }

  closeUnused(idleMaxMs: number): void {
    this.pool.closeUnused(idleMaxMs);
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

  /** Runs one statement that writes. Rejects with `outcome_unknown` if its response is lost. */
  write(statement: Statement, values: readonly unknown[]): Promise<Row[]> {
    return this.useToWrite(async (session) => {
      const sent = !session.isBroken;
      try {
        return await single(session, statement, values);
      } catch (error) {
        if (sent && !provesRollback(error)) throw outcomeUnknown(error);
        throw error;
      }
    });
  }

  /** Converts a query's error to a `StoreError` and counts it. Other errors pass through. */
  failed(error: unknown): unknown {
    if (!(error instanceof StoreError) && !queryErrors.has(error as object)) return error;
    const failure = this.closing === undefined ? toStoreError(error) : closedBefore(error);
    if (failure.code === 'store_unavailable' || failure.code === 'outcome_unknown') {
      this.errors += 1;
    }
    return failure;
  }

  /** Idempotent. Rejects callers that are waiting for a connection. */
  close(): Promise<void> {
    this.closeParked();
    this.closing ??= this.pool.end();
    this.rejectWaiting(storeClosedError());
    return this.closing;
  }

  private closeParked(): void {
    for (const session of this.parked) {
      session.isParked = false;
      session.abandon();
      session.release();
    }
    this.parked.clear();
  }

  private newPool(): ClientPool {
    const { config, pooled, connectionsMax, current, watch } = this.options;
    return new ClientPool({
      config: pooled ? config : directConfig(config),
      connectionsMax,
      current,
      nowMs: () => watch.nowMs(),
      onIdleError: () => {
        this.errors += 1;
      },
    });
  }

  /** Gets a connection, discarding any that may be half-open: each would cost a timeout. */
  private async checkOut(): Promise<Session> {
    const { current, watch, connectionsMax } = this.options;
    for (let discarded = 0; ; discarded += 1) {
      const client = await this.acquire();
      const lastUsed = this.lastUsed.get(client);
      const session = new Session(client, lastUsed?.server ?? current.run, this.options);
      if (lastUsed === undefined) return this.identified(session);
      const isSilent = discarded < connectionsMax && watch.mayBeSilent(lastUsed.atMs);
      if (!isSilent && current.is(lastUsed.server)) return session;
      session.abandon();
      session.release();
    }
  }

  private async identified(session: Session): Promise<Session> {
    if (session.isPooled) return session;
    const query: QueryRow = async (text) =>
      (await session.send({ name: '', text }, [], CONNECT_MAX_MS))[0] ?? [];
    try {
      session.server = await handshake(query);
      this.options.current.accept(session.server);
      this.isIdentified = true;
      return session;
    } catch (error) {
      session.abandon();
      session.release();
      throw this.failed(toStoreError(error));
    }
  }

  private acquire(): Promise<pg.PoolClient> {
    if (this.closing !== undefined) return Promise.reject(storeClosedError());
    this.closeIfObsolete();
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

  /** pg's pool does not reject callers that are still waiting for a connection when it ends. */
  private rejectWaiting(error: StoreError): void {
    for (const reject of this.waiting) reject(error);
    this.waiting.clear();
  }
}

/**
 * Retries after a serialization failure or deadlock. The statement had no effect, and one of the
 * contenders always succeeds.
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

/** A checked-out connection. */
export class Session implements Transactor {
  private failure: unknown;
  private unfinished = 0;
  private readonly onError = (error: unknown): void => {
    this.failure ??= error;
  };

  /** A statement timed out while the standby was missing. The socket stays open, but unused. */
  isParked = false;
  readonly isPooled: boolean;
  readonly current: CurrentServer;
  private readonly watch: QueryTimeout;

  constructor(
    readonly client: pg.PoolClient,
    /** The server that it reaches. Behind a pooler, the one that each transaction must reach. */
    public server: ServerRun,
    { pooled, current, watch }: ConnectionsOptions,
  ) {
    this.isPooled = pooled;
    this.current = current;
    this.watch = watch;
    client.on('error', this.onError);
  }

  /** Nothing sent on a broken connection reaches the server. */
  get isBroken(): boolean {
    return this.failure !== undefined || this.isParked || this.stream.destroyed;
  }

  /** Returns rows as text. Rejects with pg's errors. */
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

  /** Sends several statements without parameters in one message. Returns the last command tag. */
  async script(text: string, boundMs: number): Promise<string> {
    const result = (await this.bounded(boundMs, () => this.client.query(text))) as
      | pg.QueryResult
      | pg.QueryResult[];
    return (Array.isArray(result) ? result.at(-1) : result)?.command ?? '';
  }

  /** Corks the socket during `send`, so that its statements go out in one system call. */
  corked<T>(send: () => T): T {
    this.stream.cork();
    try {
      return send();
    } finally {
      this.stream.uncork();
    }
  }

  /** Closes the socket unless it is parked. The server then rolls back any open transaction. */
  abandon(): void {
    if (this.isParked) return;
    this.failure ??= new Error('The connection was abandoned.');
    this.stream.destroy();
  }

  async discardAsReadOnly(): Promise<void> {
    if (this.isPooled) {
      await this.script(END_READ_ONLY_SESSION, CONNECT_MAX_MS).catch(() => undefined);
    }
    this.abandon();
  }

  /**
   * Returns the connection to the pool, or destroys it if it is broken, busy or in a transaction.
   */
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

  private bounded<T>(boundMs: number, query: () => Promise<T>): Promise<T> {
    if (this.isParked) return Promise.reject(unconfirmedError());
    return new Promise((resolve, reject) => {
      const entry = this.watch.begin(boundMs, () => {
        this.isParked ||= this.current.rules.awaitsStandby && !this.isBroken;
        if (this.isParked) reject(unconfirmedError());
        else this.abandon();
      });
      this.unfinished += 1;
      const finish = (): void => {
        this.unfinished -= 1;
        this.watch.end(entry);
      };
      query().then(
        (result) => {
          finish();
          resolve(result);
        },
        (error: unknown) => {
          finish();
          queryErrors.add(error as object);
          if (losesStatements(error)) this.abandon();
          reject(error);
        },
      );
    });
  }
}

export function storeClosedError(): StoreError {
  return new StoreError('store_unavailable', 'Storage is closed.');
}

function shuttingDownError(): StoreError {
  return new StoreError('store_unavailable', 'The database is shutting down.');
}

function closedBefore(error: unknown): StoreError {
  return error instanceof StoreError ? error : storeClosedError();
}

/** Whether different values of this kind always have different JSON. */
function survivesJson(value: unknown): boolean {
  return typeof value === 'string' || Number.isFinite(value) || Buffer.isBuffer(value);
}
