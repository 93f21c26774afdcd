/**
 * Detects a maintenance connection that has gone silent, as behind a stalled tunnel. A migration's
 * statement may legitimately run for hours, so a timeout cannot tell; instead, a second connection
 * asks the server whether the first one's session is still working.
 */
import type { Socket } from 'node:net';
import type pg from 'pg';
import { systemClock, type Timer } from '#runtime/time/clock.js';
import { GuardedClient } from '../connection/guarded-client.js';
import { serverError } from '../database-error.js';

/**
 * Consecutive checks without progress, so that a response in transit is not mistaken for silence.
 */
const CHECKS_MAX = 3;
const CHECK_MAX_MS = 3_000;
const TOO_MANY_CONNECTIONS = '53300';

/** Behind a pooler the session is unknown ($1 is null), and any session of this role counts. */
const IS_WORKING = `
  SELECT 1 FROM pg_stat_activity
  WHERE pid = coalesce($1, pid) AND pid <> pg_backend_pid()
    AND usename = session_user AND datname = current_database()
    AND state IN ('active', 'disabled') AND wait_event_type IS DISTINCT FROM 'Client'`;
const TERMINATE = `
  SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE pid = $1 AND usename = session_user`;

/** Internals that pg's types omit. */
interface ClientState {
  readonly readyForQuery: boolean;
  readonly processID: number;
}

/** Watches one connection, from its construction until `stop`. */
export class SilenceWatch {
  private pid: number | null = null;
  private progress = -1;
  private checks = 0;
  private timer: Timer | undefined;
  private isStopped = false;

  constructor(
    private readonly client: pg.Client,
    private readonly config: pg.ClientConfig,
    private readonly silenceMaxMs: number,
  ) {
    this.schedule();
  }

  /** Call once, before the work starts. A pooler reports a process ID of its own on connect. */
  async identify(): Promise<void> {
    const { rows } = await this.client.query<{ pid: number }>('SELECT pg_backend_pid() AS pid');
    if (rows[0]?.pid === this.state.processID) this.pid = this.state.processID;
  }

  stop(): void {
    this.isStopped = true;
    this.timer?.cancel();
  }

  private get state(): ClientState {
    return this.client as pg.Client & ClientState;
  }

  private schedule(): void {
    if (this.isStopped) return;
    this.timer = systemClock.schedule(() => void this.check(), this.silenceMaxMs / CHECKS_MAX);
  }

  private async check(): Promise<void> {
    const isSilent =
      this.isWaiting() && !(await this.queryOnNewConnection(IS_WORKING)) && this.isWaiting();
    this.checks = isSilent ? this.checks + 1 : 0;
    if (this.checks < CHECKS_MAX || this.isStopped) {
      this.schedule();
      return;
    }
    // The server cannot detect the stall if it received only half of a statement.
    if (this.pid !== null) await this.queryOnNewConnection(TERMINATE);
    this.client.connection.stream.destroy(
      new Error('Connection terminated: the database stopped responding'),
    );
  }

  /** Whether a statement is pending and no byte has moved since the last call. */
  private isWaiting(): boolean {
    const { bytesRead, bytesWritten } = this.client.connection.stream as Socket;
    const before = this.progress;
    this.progress = bytesRead + bytesWritten;
    return before === this.progress && !this.state.readyForQuery;
  }

  /** Whether the statement returned a row. A server without a free connection counts as working. */
  private async queryOnNewConnection(statement: string): Promise<boolean> {
    const other = new GuardedClient({ ...this.config, query_timeout: CHECK_MAX_MS });
    try {
      await other.connect();
      return (await other.query(statement, [this.pid])).rows.length > 0;
    } catch (error) {
      return serverError(error)?.code === TOO_MANY_CONNECTIONS;
    } finally {
      await other.end().catch(() => undefined);
    }
  }
}
