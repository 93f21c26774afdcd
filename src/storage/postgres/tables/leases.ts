/**
 * Lease rows, on a dedicated connection, so that neither traffic nor an exhausted pool can stop a
 * leader from renewing or a candidate from claiming. Expiry uses the database clock. Index: the
 * primary key.
 *
 * A connection that does not respond within `boundMs` is abandoned, and the next claim opens a new
 * one. It is harmless if the server still processes the claim: a holder that does not know of its
 * grant lets it expire.
 */
import type pg from 'pg';
import type {
  ClaimedLease,
  Fence,
  LeaseClaim,
  LeaseRow,
  LeaseStore,
} from '#runtime/leases/lease.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import { STEP_DOWN_PREFIX } from '../../lease-table.js';
import { flag, integer, integerOrNull, type Row, text } from '../../sql.js';
import { StoreError } from '../../store-error.js';
import { clientConfig, type DatabaseAccess } from '../connection/client-config.js';
import { CurrentServer } from '../connection/current-server.js';
import { DedicatedConnection } from '../connection/dedicated-connection.js';
import { HostResolver } from '../connection/host-resolver.js';
import { LEASES_CHANGED, LEASES_CHANNEL, NOTIFY } from '../connection/listener.js';
import type { Connections, Statement } from '../connection/pool.js';
import { requireStandby } from '../connection/standby.js';
import { toStoreError } from '../database-error.js';

/**
 * A new fencing token is at least the current time in milliseconds, so none repeats, even if a
 * failover lost the row or a restore brought back an old one. The times are read in `SET`, after
 * any wait for a fenced write that holds the row.
 */
const CLAIM = `
  WITH asked AS (
    SELECT name, holder FROM unnest($1::text[], $2::text[]) AS a (name, holder) ORDER BY name
  ), claimed AS (
    INSERT INTO halo_leases AS l (name, holder, token, expires_at)
    SELECT name, holder, (date_part('epoch', clock_timestamp()) * 1000)::int8,
      clock_timestamp() + $3::float8 * interval '1 millisecond'
    FROM asked ORDER BY name
    ON CONFLICT (name) DO UPDATE SET
      holder = excluded.holder,
      token = CASE WHEN l.holder = excluded.holder AND l.expires_at > clock_timestamp()
        THEN l.token
        ELSE greatest(l.token + 1, (date_part('epoch', clock_timestamp()) * 1000)::int8) END,
      expires_at = clock_timestamp() + $3::float8 * interval '1 millisecond'
    WHERE l.holder = excluded.holder OR l.expires_at <= clock_timestamp()
    RETURNING l.name, l.holder, l.token, l.expires_at
  )
  SELECT a.name, c.name IS NOT NULL, coalesce(c.holder, l.holder, ''),
    coalesce(c.token, l.token, 0),
    coalesce(ceil(date_part('epoch',
      coalesce(c.expires_at, l.expires_at) - clock_timestamp()) * 1000)::int8, 0),
    s.value::int8
  FROM asked a
  LEFT JOIN claimed c ON c.name = a.name
  LEFT JOIN halo_leases l ON l.name = a.name
  LEFT JOIN halo_kv s ON s.key = '${STEP_DOWN_PREFIX}' || a.name
    AND (s.expires_at IS NULL OR s.expires_at > clock_timestamp())`;

/** Keeps the row, so that the next fencing token is greater than this one. */
const RELEASE = `
  UPDATE halo_leases l SET expires_at = clock_timestamp()
  FROM unnest($1::text[], $2::text[], $3::int8[]) AS f (name, holder, token)
  WHERE l.name = f.name AND l.holder = f.holder AND l.token = f.token
  RETURNING 1`;

/**
 * Locks the row until the transaction ends, so a takeover waits for it. If a takeover committed
 * during the wait, the row is rechecked and no longer matches. Index: the primary key.
 */
export const LOCK_TERM: Statement = {
  name: 'halo_leases_lock_term',
  text: `
    SELECT 1 FROM halo_leases
    WHERE name = $1 AND holder = $2 AND token = $3 AND expires_at > clock_timestamp() FOR SHARE`,
};

const LIST: Statement = {
  name: 'halo_leases_list',
  text: `
    SELECT name, holder, token,
      ceil(date_part('epoch', expires_at - clock_timestamp()) * 1000)::int8
    FROM halo_leases ORDER BY name`,
};

/** The server times out a little before the client does. */
const SETTINGS = ['lock_timeout=1500', 'statement_timeout=1800'];
const BOUND_MAX_MS = 2_000;
/** Enough to connect on a local network, however short the lease's TTL is. */
const BOUND_MIN_MS = 300;

export interface LeasesOptions extends DatabaseAccess {
  /** Notifications do not work through a pooler. */
  readonly pooled: boolean;
  readonly currentServer?: SharedArrayBuffer | undefined;
  readonly clock: Clock;
  readonly random: Random;
}

/** Includes expired leases. */
export async function listLeases(connections: Connections): Promise<LeaseRow[]> {
  const rows = await connections.read(LIST, []);
  return rows.map((row) => ({
    lease: text(row, 0),
    holder: text(row, 1),
    token: integer(row, 2),
    remainingMs: integer(row, 3),
  }));
}

/** Used only by the elector. Connects on first use. */
export class PostgresLeases implements LeaseStore {
  private readonly config: pg.ClientConfig;
  private readonly beat: string;
  private readonly current: CurrentServer;
  private connection: DedicatedConnection | undefined;
  private hinted = false;
  private closed = false;
  private notify: () => void = () => undefined;

  constructor(private readonly options: LeasesOptions) {
    this.current = new CurrentServer(options.currentServer);
    const resolver = new HostResolver({ known: this.current.addresses, clock: options.clock });
    this.config = resolver.configure(clientConfig(options));
    this.beat = `beat ${Buffer.from(options.random.bytes(8)).toString('hex')}`;
  }

  get isHinted(): boolean {
    return this.hinted;
  }

  onHint(callback: () => void): void {
    this.notify = callback;
  }

  async claim(claims: readonly LeaseClaim[], ttlMs: number): Promise<ClaimedLease[]> {
    const names = claims.map(({ lease }) => lease);
    const holders = claims.map(({ holder }) => holder);
    const rows = await this.run(CLAIM, [names, holders, ttlMs], boundOf(ttlMs));
    const byName = new Map(rows.map((row) => [text(row, 0), row]));
    return names.map((lease) => {
      const row = byName.get(lease) ?? [];
      return {
        lease,
        granted: flag(row, 1),
        holder: text(row, 2),
        token: integer(row, 3),
        remainingMs: integer(row, 4),
        stepDownToken: integerOrNull(row, 5),
      };
    });
  }

  async release(fences: readonly Fence[]): Promise<void> {
    const columns = [
      fences.map(({ lease }) => lease),
      fences.map(({ holder }) => holder),
      fences.map(({ token }) => token),
    ];
    const released = await this.run(RELEASE, columns, BOUND_MAX_MS);
    if (released.length === 0) return;
    // A statement of its own, so that its failure does not undo the release.
    await this.run(NOTIFY.text, [LEASES_CHANNEL, LEASES_CHANGED], BOUND_MAX_MS).catch(
      () => undefined,
    );
  }

  /** The next claim may be seconds away, and a server that is shutting down would wait for it. */
  closeIfObsolete(): void {
    this.connection?.closeIfObsolete();
  }

  async close(): Promise<void> {
    this.closed = true;
    const { connection } = this;
    this.connection = undefined;
    await connection?.end();
  }

  private async run(query: string, values: readonly unknown[], boundMs: number): Promise<Row[]> {
    if (this.closed) throw new StoreError('store_unavailable', 'Storage is closed.');
    requireStandby(this.current);
    const connection = this.usable();
    let isLate = false;
    const timer = this.options.clock.schedule(() => {
      isLate = true;
      connection.destroy();
    }, boundMs);
    try {
      return await connection.query(query, values);
    } catch (error) {
      // A connection is not reused after any failure.
      connection.destroy();
      if (connection === this.connection) this.hinted = false;
      const late = `No response within ${Math.round(boundMs)} ms.`;
      throw isLate ? new StoreError('store_unavailable', late) : toStoreError(error);
    } finally {
      timer.cancel();
    }
  }

  private usable(): DedicatedConnection {
    if (this.connection?.isGood === true) return this.connection;
    this.connection?.destroy();
    this.hinted = false;
    const { config, current } = this;
    const { pooled } = this.options;
    const connection = new DedicatedConnection({ config, pooled, current, settings: SETTINGS });
    this.connection = connection;
    if (!pooled) this.listen(connection);
    return connection;
  }

  /** Notifications count as working only once a heartbeat returns: the pooler may be undeclared. */
  private listen(connection: DedicatedConnection): void {
    const { client } = connection;
    client.on('notification', ({ payload }) => {
      if (connection !== this.connection) return;
      if (payload === this.beat) this.hinted = true;
      else if (payload === LEASES_CHANGED) this.notify();
    });
    const beat = `SELECT pg_notify('${LEASES_CHANNEL}', '${this.beat}')`;
    const listening = connection
      .open()
      .then(() => client.query(`LISTEN ${LEASES_CHANNEL}; ${beat}`));
    // Without notifications the elector polls more often. The next query reports a failed
    // connection.
    listening.catch(() => undefined);
  }
}

/** A renewal without a response after a third of the TTL is retried. */
function boundOf(ttlMs: number): number {
  return Math.min(BOUND_MAX_MS, Math.max(BOUND_MIN_MS, ttlMs / 3));
}
