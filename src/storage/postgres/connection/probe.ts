/**
 * Checks that the database is writable, as a client would: over a connection that is reopened every
 * 1.5 seconds, so that a failover, a standby or a hung network is noticed. It writes the replica's
 * row, by which `replica-versions.ts` finds live replicas. Its results are the events of
 * `connection-state.ts`.
 *
 * If the server rejects the password or has no free slot, the check continues on the previous
 * connection. A rejected login does not identify its server, so this applies only to an address
 * that has led to the current one.
 *
 * Each connection serves several pings, because opening one costs the server 13 to 17 ms of CPU:
 * with one per ping, two replicas used a fifteenth of a core.
 */
import { Lifetime } from '#runtime/lifetime.js';
import type { Clock } from '#runtime/time/clock.js';
import { DATABASE_FORMAT } from '../../envelope.js';
import type { Row } from '../../sql.js';
import { StoreError } from '../../store-error.js';
import {
  DatabaseError,
  loginRejectionOf,
  serverError,
  suggestsShutdown,
  toStoreError,
} from '../database-error.js';
import { clientConfig, type DatabaseAccess } from './client-config.js';
import { CurrentServer, isNewer, isSame } from './current-server.js';
import { DedicatedConnection, type DedicatedConnectionOptions } from './dedicated-connection.js';
import type { ServerIdentity } from './handshake.js';
import { HostResolver, type LookupAll } from './host-resolver.js';
import { FIND_WAITING_COMMIT, standbyMissingError } from './standby.js';

/** With at most a second between pings, readiness reports a fault within three seconds. */
export const PING_MAX_MS = 2_000;
/** With two pings a second, a server that rejects new connections is detected within 2.5 s. */
const KEPT_FOR_MS = 1_500;
/** Half of the ping timeout. The rest is for retrying on a new connection. */
const KEPT_RESPONSE_MAX_MS = 1_000;
/** A replica that has not pinged for this long is considered stopped. */
const REPLICA_TTL_SECONDS = 15;

const RENEW = `
  INSERT INTO halo_replicas (replica, reads_format, expires_at)
  VALUES ($1, $2, clock_timestamp() + interval '${REPLICA_TTL_SECONDS} seconds')
  ON CONFLICT (replica) DO UPDATE
  SET reads_format = excluded.reads_format, expires_at = excluded.expires_at
  RETURNING current_setting('synchronous_commit'),
    (extract(epoch FROM clock_timestamp()) * 1000)::bigint`;
/** Also deletes long-dead replicas, skipping rows that another replica is deleting. */
const FORGET = `
  DELETE FROM halo_replicas WHERE replica = $1
  OR replica IN (SELECT replica FROM halo_replicas
    WHERE expires_at < clock_timestamp() - interval '1 hour' FOR UPDATE SKIP LOCKED)`;

/**
 * Detects a full disk by writing a temporary file, since updates of the replica's row fit in its
 * page long after that. The result spills because it exceeds `work_mem`, and the subquery applies
 * the settings first.
 */
const CHECK_DISK = `
  SELECT count(*) FROM (
    SELECT set_config('work_mem', '64kB', true), set_config('temp_tablespaces', '', true) AS spaces
    OFFSET 0
  ) s, generate_series(1, 8000 + length(s.spaces))`;
/** `configuration_limit_exceeded`: the server is configured not to write such files. */
const TEMP_FILE_LIMIT = '53400';

/**
 * Terminates this role's sessions that hold a lock while waiting on a client that has been silent
 * for longer than Halos ever is. No server timeout covers a client that stalled in the middle of a
 * message. A session that waits for a synchronous standby is not affected.
 */
const END_SILENT = `
  SELECT pg_terminate_backend(pid) FROM pg_stat_activity a
  WHERE datname = current_database() AND usename = current_user AND wait_event_type = 'Client'
    AND state_change < clock_timestamp() - interval '10 seconds'
    AND EXISTS (SELECT 1 FROM pg_locks l
      WHERE l.pid = a.pid AND granted AND locktype IN ('advisory', 'transactionid'))`;

/** PgBouncer's default number of sessions per role and database (`default_pool_size`). */
const SESSIONS_KEPT_MAX = 20;

/**
 * The least time between two pooler sessions that failed checks close. A starting replica checks
 * forty times a second, which would make the server fork a process for each.
 */
export const SESSION_ENDED_EVERY_MS = 500;

/** More than the addresses of any one host name. */
const ADDRESSES_MAX = 64;

/** The server times out before the probe does. */
const SETTINGS = ['lock_timeout=1500', 'statement_timeout=1800'];

export interface ProbeOptions extends DatabaseAccess {
  /** Identifies this process among the replicas, for its whole lifetime. */
  readonly replica: string;
  readonly clock: Clock;
  /** The URL points to a transaction pooler. */
  readonly pooled?: boolean;
  /** Bypasses the pooler, and must reach the same server. */
  readonly directUrl?: string | undefined;
  readonly currentServer?: SharedArrayBuffer;
  readonly lookup?: LookupAll;
  /** How long a connection is reused; 0 for a new one per ping. */
  readonly keptForMs?: number;
}

/** The next connection opens before the previous one closes. */
export const PROBE_CONNECTIONS_MAX = 2;

/** The main thread's readiness check pings twice a second, one ping at a time. */
export class PostgresProbe {
  /** Why the server rejects new connections, while the probe continues on an open one. */
  loginError: string | undefined;
  /** The server that each address last led to, least recent first. */
  private readonly serversByAddress = new Map<string, ServerIdentity>();
  private readonly viaUrl: DedicatedConnectionOptions;
  private readonly viaDirectUrl: DedicatedConnectionOptions | undefined;
  private readonly current: CurrentServer;
  private readonly resolver: HostResolver;
  private kept: { readonly connection: DedicatedConnection; readonly sinceMs: number } | undefined;
  /** The connection being waited on, which a timeout destroys. */
  private active: DedicatedConnection | undefined;
  private pinging: Promise<unknown> = Promise.resolve();
  private isRemoved = false;
  private isLate = false;
  private sessionEndedAtMs = -Infinity;

  constructor(private readonly options: ProbeOptions) {
    const { pooled = false, directUrl, clock, lookup } = options;
    const current = new CurrentServer(options.currentServer);
    this.current = current;
    this.resolver = new HostResolver({ known: current.addresses, clock, lookup, isProbe: true });
    // The probe itself decides which server is current.
    const common = { current, settings: SETTINGS, onServer: () => undefined };
    this.viaUrl = { ...common, config: this.resolver.configure(clientConfig(options)), pooled };
    if (directUrl === undefined) return;
    const config = this.resolver.configure(clientConfig({ ...options, url: directUrl }));
    this.viaDirectUrl = { ...common, config, pooled: false };
  }

  /** Why new connections go to the host's last known address. */
  get dnsError(): string | undefined {
    return this.resolver.failure;
  }

  /**
   * Resolves with the server's clock, in milliseconds since the Unix epoch. Rejects with
   * `store_unavailable` within `PING_MAX_MS` if storage is not writable, or if `synchronous_commit`
   * was turned off after the startup check.
   */
  async ping(): Promise<number> {
    if (this.isRemoved) throw new StoreError('store_unavailable', 'This replica has deregistered.');
    const renewed = this.run(RENEW, [this.options.replica, DATABASE_FORMAT]);
    this.pinging = renewed.catch(() => undefined);
    const [row] = await renewed;
    this.current.dispatch('ping-committed');
    if (row?.[0] !== 'off') return Number(row?.[1]);
    throw new StoreError('store_unavailable', 'synchronous_commit is off for this role.');
  }

  /**
   * Deregisters the replica at shutdown, after any ping in flight, so that it blocks no upgrade.
   */
  async remove(): Promise<void> {
    this.isRemoved = true;
    await this.pinging;
    try {
      await this.run(FORGET, [this.options.replica]);
    } finally {
      void this.kept?.connection.end();
      this.kept = undefined;
    }
  }

  /**
   * Rejects with `database_unsuitable` if the pooled and direct URLs reach different databases,
   * even after the pooler has replaced every session that it may have kept from an earlier target.
   */
  async compare(): Promise<void> {
    if (this.viaDirectUrl === undefined) return;
    for (let attempts = 1; ; attempts += 1) {
      try {
        await this.bounded(async () => (await this.connectToCurrent()).end());
        return;
      } catch (error) {
        // A pooler that lags behind a failover will catch up, and readiness waits for it.
        if (!(error instanceof DatabaseError)) return;
        if (!this.viaUrl.pooled || attempts > SESSIONS_KEPT_MAX) throw error;
      }
    }
  }

  /**
   * Lets a starting replica learn of a missing standby before its first write, which can precede
   * its first ping. Never rejects, because that ping reports any fault.
   */
  async detectMissingStandby(): Promise<void> {
    await this.bounded(async () => {
      const connection = await this.connectToCurrent();
      await this.requireNoWaitingCommit(connection);
      await connection.end();
    }).catch(() => undefined);
  }

  private run(text: string, values: readonly unknown[]): Promise<Row[]> {
    return this.bounded(async () => {
      const kept = this.usable();
      if (kept && this.loginError !== undefined) return kept.query(text, values);
      const rows = kept && (await this.tryKept(kept, text, values));
      return rows ?? (await this.renewed()).query(text, values);
    });
  }

  /**
   * Runs the query on the reused connection, with a short timeout: an old primary without its
   * standby hangs on writes, and a new connection finds the new primary.
   */
  private async tryKept(
    kept: DedicatedConnection,
    text: string,
    values: readonly unknown[],
  ): Promise<Row[] | undefined> {
    this.active = kept;
    const timer = this.options.clock.schedule(() => kept.destroy(), KEPT_RESPONSE_MAX_MS);
    const rows = await kept.query(text, values).catch(() => undefined);
    timer.cancel();
    if (rows === undefined) kept.destroy();
    return rows;
  }

  private async bounded<T>(work: () => Promise<T>): Promise<T> {
    this.isLate = false;
    this.active = undefined;
    const attempt = new Lifetime();
    const timer = this.options.clock.schedule(() => {
      this.isLate = true;
      // Without an active connection, the wait is on one that could not be replaced, and is kept.
      if (this.active === undefined) attempt.end(undefined);
      else this.active.destroy();
    }, PING_MAX_MS);
    try {
      return await attempt.within(work());
    } catch (error) {
      const { isLate } = this;
      await this.handleFailure(error);
      // A timeout during that cleanup must not replace the real error.
      if (isLate) this.requireTime();
      throw error instanceof DatabaseError ? error : toStoreError(error);
    } finally {
      timer.cancel();
      this.kept?.connection.unref();
    }
  }

  private async handleFailure(error: unknown): Promise<void> {
    this.current.dispatch(suggestsShutdown(error) ? 'ping-refused' : 'ping-failed');
    // A failed check replaces a session too, because every check can fail on an old primary.
    const nowMs = this.options.clock.monotonicMs();
    const isDue = nowMs - this.sessionEndedAtMs >= SESSION_ENDED_EVERY_MS;
    if (this.isPoolerAlone && isDue && this.active?.isGood) {
      this.sessionEndedAtMs = nowMs;
      await this.active.endSession();
    }
    this.active?.destroy();
    this.kept?.connection.closeIfObsolete();
  }

  /** The previous ping's connection, if it is recent and reaches the current server. */
  private usable(): DedicatedConnection | undefined {
    const { clock, keptForMs = KEPT_FOR_MS } = this.options;
    const { kept } = this;
    if (kept?.connection.isGood !== true) return undefined;
    return clock.monotonicMs() - kept.sinceMs < keptForMs ? kept.connection : undefined;
  }

  /** Opens a new connection if it can, and runs the checks that are not needed on every ping. */
  private async renewed(): Promise<DedicatedConnection> {
    const sinceMs = this.options.clock.monotonicMs();
    const previous = this.kept?.connection;
    const connection = await this.connectToCurrent().catch((error) => this.keptDespite(error));
    if (!this.current.rules.isWritable) await this.requireNoWaitingCommit(connection);
    await connection.query(END_SILENT);
    await connection.query(CHECK_DISK).catch((error: unknown) => {
      if (serverError(error)?.code !== TEMP_FILE_LIMIT) throw error;
    });
    if (connection !== previous) this.retire(previous);
    this.kept = { connection, sinceMs };
    return connection;
  }

  /** Runs before the first ping and after a failed one, so that no further ping waits as well. */
  private async requireNoWaitingCommit(connection: DedicatedConnection): Promise<void> {
    if ((await connection.query(FIND_WAITING_COMMIT)).length === 0) return;
    this.current.dispatch('standby-awaited');
    // An earlier ping's session may be waiting, which leaves the probe only one other connection.
    this.kept?.connection.destroy();
    throw standbyMissingError();
  }

  /** With only a pooler, a new server session opens only if an old one is closed. */
  private get isPoolerAlone(): boolean {
    return this.viaUrl.pooled && this.viaDirectUrl === undefined;
  }

  private retire(previous: DedicatedConnection | undefined): void {
    // After rejected logins, it may still be waiting for the response to a ping that timed out.
    if (this.loginError !== undefined) previous?.destroy();
    else void (this.isPoolerAlone ? previous?.endSession() : previous?.end());
    this.loginError = undefined;
    this.current.dispatch('login-accepted');
  }

  /** Returns the previous connection if the new one's failure is tolerated, and throws if not. */
  private keptDespite(error: unknown): DedicatedConnection {
    const rejection = loginRejectionOf(error);
    if (rejection === undefined) throw error;
    this.current.dispatch(rejection);
    const kept = this.kept?.connection;
    const seenThere = this.serversByAddress.get(this.active?.address ?? '');
    const isSameServer = seenThere !== undefined && this.current.is(seenThere);
    if (!isSameServer || kept?.isGood !== true) throw error;
    this.requireTime();
    this.active?.destroy();
    this.active = undefined;
    this.loginError = toStoreError(error).message;
    return kept;
  }

  /** Connects, and updates `CurrentServer` with the server that the URLs now reach. */
  private async connectToCurrent(): Promise<DedicatedConnection> {
    const { current, viaUrl, viaDirectUrl } = this;
    const direct = viaDirectUrl === undefined ? undefined : await this.identifyServer(viaDirectUrl);
    const connection = this.begin(viaUrl);
    const identity = await this.open(connection);
    const seen = direct === undefined ? [identity] : [identity, direct];
    for (const one of seen) if (isNewer(one, current.run)) current.follow(one);
    const old = seen.find((one) => isNewer(current.run, one));
    // The next statement terminates a pooler's session on the old server, forcing a new one.
    if (old === identity && viaUrl.pooled)
      await connection.query('SELECT 1').catch(() => undefined);
    const isSameDatabase =
      direct === undefined || (isSame(direct, identity) && direct.database === identity.database);
    if (old === undefined && !isSameDatabase) {
      if (viaUrl.pooled) await connection.endSession();
      throw new DatabaseError(
        'database_unsuitable',
        'The pooled URL and the direct URL point to different databases.',
      );
    }
    current.follow(old ?? identity);
    return connection;
  }

  private async identifyServer(via: DedicatedConnectionOptions): Promise<ServerIdentity> {
    const connection = this.begin(via);
    const identity = await this.open(connection);
    await connection.end();
    return identity;
  }

  private async open(connection: DedicatedConnection): Promise<ServerIdentity> {
    const identity = await connection.identify();
    const { serversByAddress } = this;
    const { address = '' } = connection;
    serversByAddress.delete(address);
    serversByAddress.set(address, identity);
    const [oldest = ''] = serversByAddress.keys();
    if (serversByAddress.size > ADDRESSES_MAX) serversByAddress.delete(oldest);
    return identity;
  }

  private begin(via: DedicatedConnectionOptions): DedicatedConnection {
    // After the timeout has fired, nothing would end a wait on a new connection.
    this.requireTime();
    this.active = new DedicatedConnection(via);
    return this.active;
  }

  private requireTime(): void {
    const late = `The database did not respond within ${PING_MAX_MS} ms.`;
    if (this.isLate) throw new StoreError('store_unavailable', late);
  }
}
