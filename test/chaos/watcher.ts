/**
 * Polls the database directly for lease holders and their fencing tokens, the sink's fenced cursor,
 * and the length of the audit log.
 */
import pg from 'pg';
import { pause } from '../fixtures/programs/halo-server.js';

/** One poll of the database. Times are on this process's monotonic clock. */
export interface Sample {
  readonly startMs: number;
  readonly seenMs: number;
  readonly leases: ReadonlyMap<string, LeaseRow>;
  /** The last delivered record according to the sink's cursor, or -1. */
  readonly cursor: number;
  readonly headSeq: number;
}

export interface LeaseRow {
  readonly holder: string;
  readonly token: number;
  readonly remainingMs: number;
}

const POLL_MS = 20;
const LEASES = `
  SELECT name, holder, token::float8 AS token,
    date_part('epoch', expires_at - clock_timestamp()) * 1000 AS remaining
  FROM halo_leases`;
const CURSOR = "SELECT body FROM halo_documents WHERE kind = 'audit-sink' AND id = $1";
const HEAD = 'SELECT seq::float8 AS seq FROM halo_audit_head';

export class Watcher {
  readonly samples: Sample[] = [];
  private client: pg.Client | undefined;
  private watching = true;
  private readonly run: Promise<void>;

  constructor(
    private readonly url: string,
    private readonly sink: string,
  ) {
    this.run = this.watch();
  }

  get last(): Sample | undefined {
    return this.samples.at(-1);
  }

  /** Samples that started at or after this time. */
  since(atMs: number): readonly Sample[] {
    return this.samples.filter(({ startMs }) => startMs >= atMs);
  }

  async stop(): Promise<void> {
    this.watching = false;
    await this.run;
    await this.client?.end().catch(() => undefined);
  }

  private async watch(): Promise<void> {
    while (this.watching) {
      try {
        this.client ??= await this.connect();
        this.samples.push(await this.sample(this.client));
      } catch {
        // The database is unavailable, which some scenarios intend.
        void this.client?.end().catch(() => undefined);
        this.client = undefined;
      }
      await pause(POLL_MS);
    }
  }

  private async connect(): Promise<pg.Client> {
    const client = new pg.Client({ connectionString: this.url, query_timeout: 2_000 });
    client.on('error', () => undefined);
    await client.connect();
    return client;
  }

  private async sample(client: pg.Client): Promise<Sample> {
    const startMs = performance.now();
    const leases = await client.query(LEASES);
    const cursor = await client.query(CURSOR, [this.sink]);
    const head = await client.query(HEAD);
    return {
      startMs,
      seenMs: performance.now(),
      leases: new Map(
        leases.rows.map(({ name, holder, token, remaining }) => [
          String(name),
          { holder: String(holder), token: Number(token), remainingMs: Number(remaining) },
        ]),
      ),
      cursor: cursor.rows[0] === undefined ? -1 : Number(JSON.parse(cursor.rows[0].body).seq),
      headSeq: Number(head.rows[0]?.seq ?? -1),
    };
  }
}

/** Describes a fencing token that decreased or was shared by two holders, if any. */
export function tokenFault(samples: readonly Sample[]): string | undefined {
  const newest = new Map<string, LeaseRow>();
  for (const { leases } of samples) {
    for (const [lease, held] of leases) {
      const before = newest.get(lease);
      newest.set(lease, held);
      if (before === undefined) continue;
      if (held.token < before.token) {
        return `${lease}: token ${held.token} after ${before.token}`;
      }
      if (held.token === before.token && held.holder !== before.holder) {
        return `${lease}: ${before.holder} and ${held.holder} under token ${held.token}`;
      }
    }
  }
  return undefined;
}

/** Describes a backward move of the cursor, if any. */
export function cursorFault(samples: readonly Sample[]): string | undefined {
  for (let at = 1; at < samples.length; at += 1) {
    const before = samples[at - 1];
    const after = samples[at];
    if (before !== undefined && after !== undefined && after.cursor < before.cursor) {
      return `the cursor went back from ${before.cursor} to ${after.cursor}`;
    }
  }
  return undefined;
}
