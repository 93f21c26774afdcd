/** pg's pool, adapted to share its open connections while the server rejects new ones. */
import type pg from 'pg';
import Pool from 'pg-pool';
import { loginRejectionOf } from '../database-error.js';
import type { CurrentServer } from './current-server.js';
import { GuardedClient } from './guarded-client.js';

/** A rejected login costs the server a process and a log line, so the next one waits this long. */
const LOGIN_PAUSE_MS = 1_000;

export interface ClientPoolOptions {
  readonly config: pg.ClientConfig;
  readonly connectionsMax: number;
  readonly current: CurrentServer;
  /** On the monotonic clock. */
  readonly nowMs: () => number;
  /** An idle connection broke and was removed. No query is affected. */
  readonly onIdleError: () => void;
}

/** An internal that pg's types omit. No public method closes one particular idle connection. */
interface Removing {
  _remove(client: pg.PoolClient): void;
}

export class ClientPool {
  private readonly pool: Pool;
  private readonly loggedIn = new Set<pg.PoolClient>();
  /** When each idle connection was released, least recent first. */
  private readonly idleSinceMs = new Map<pg.PoolClient, number>();
  private nextLoginMs = Number.NEGATIVE_INFINITY;

  constructor(private readonly options: ClientPoolOptions) {
    this.pool = new Pool({
      ...options.config,
      Client: GuardedClient,
      pipeline: true,
      max: options.connectionsMax,
      // pg fixes a timeout when it releases a connection, but ours changes with the state.
      idleTimeoutMillis: 0,
    });
    this.pool.on('error', options.onIdleError);
    this.pool.on('connect', (client) => this.loggedIn.add(client));
    this.pool.on('acquire', (client) => this.idleSinceMs.delete(client));
    this.pool.on('release', (_, client) => this.idleSinceMs.set(client, options.nowMs()));
    this.pool.on('remove', (client) => {
      this.loggedIn.delete(client);
      this.idleSinceMs.delete(client);
    });
  }

  /** The connections that have logged in and are not closing, whether idle or in use. */
  get open(): number {
    const writable = [...this.loggedIn].filter(({ connection }) => connection.stream.writable);
    // pg removes a connection from its count a moment before it closes the socket.
    return Math.min(writable.length, this.pool.totalCount);
  }

  /** If a new connection is rejected, waits for an open one instead. */
  connect(done: (error: unknown, client: pg.PoolClient | undefined) => void): void {
    const { connectionsMax, current, nowMs } = this.options;
    const limits = this.pool.options;
    if (limits.max < connectionsMax && nowMs() >= this.nextLoginMs) limits.max = connectionsMax;
    this.pool.connect((error, client) => {
      if (!loginRejectionOf(error) || this.open === 0 || !current.rules.isWritable) {
        done(error, client);
        return;
      }
      limits.max = this.open;
      this.nextLoginMs = nowMs() + LOGIN_PAUSE_MS;
      this.connect(done);
    });
  }

  /** Closes the connections that have been unused for `idleMaxMs`, but never the last one. */
  closeUnused(idleMaxMs: number): void {
    const nowMs = this.options.nowMs();
    for (const [client, sinceMs] of this.idleSinceMs) {
      if (nowMs - sinceMs < idleMaxMs || this.open <= 1) return;
      this.idleSinceMs.delete(client);
      this.loggedIn.delete(client);
      (this.pool as Pool & Removing)._remove(client);
    }
  }

  /** Closes idle connections now, and the others when they are released. */
  end(): Promise<void> {
    return this.pool.end();
  }
}
