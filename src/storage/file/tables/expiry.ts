export interface Expiring {
  /** Milliseconds since the Unix epoch; null if the row never expires. */
  readonly expiresAtMs: number | null;
}

export function isLive(row: Expiring, nowMs: number): boolean {
  return row.expiresAtMs === null || row.expiresAtMs > nowMs;
}

/** Rows scanned per step in a table of up to a million rows: about a millisecond. */
const SCANNED_MIN = 10_000;
/**
 * A larger table is scanned in this many steps, which the sweeper runs within an hour. With a fixed
 * step size, a table that grows faster would make each scan longer than the last.
 */
const STEPS_PER_SCAN = 100;

interface Table<Key> {
  readonly size: number;
  scan(): Iterator<[Key, Expiring | undefined]>;
  delete(key: Key): unknown;
}

/**
 * Visits the rows that the map has now. A map's own iterator also visits those added later, so a
 * scan of a busy table would follow its end, and never return to the rows that have since expired.
 */
export function* presentRows<Key, Row>(rows: ReadonlyMap<Key, Row>): Generator<[Key, Row]> {
  let left = rows.size;
  for (const entry of rows) {
    if (left === 0) return;
    left -= 1;
    yield entry;
  }
}

/** Scans a table in a cycle. Each step resumes where the last one stopped. */
export class Sweep<Key> {
  private walk: Iterator<[Key, Expiring | undefined]> | undefined;

  constructor(private readonly table: Table<Key>) {}

  /** Deletes at most `limit` expired rows; returns how many. */
  step(limit: number, nowMs: number): number {
    const { table } = this;
    const scannedMax = Math.min(table.size, Math.max(SCANNED_MIN, table.size / STEPS_PER_SCAN));
    let swept = 0;
    for (let scanned = 0; scanned < scannedMax && swept < limit; scanned += 1) {
      let next = this.walk?.next();
      if (next === undefined || next.done === true) {
        this.walk = table.scan();
        next = this.walk.next();
      }
      if (next.done === true) break;
      const [key, row] = next.value;
      if (row === undefined || isLive(row, nowMs)) continue;
      table.delete(key);
      swept += 1;
    }
    return swept;
  }
}
