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
 * step size, a scan would never finish a table that grows faster.
 */
const STEPS_PER_SCAN = 100;

interface Table<Key> {
  readonly size: number;
  entries(): Iterator<[Key, Expiring | undefined]>;
  delete(key: Key): unknown;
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
        this.walk = table.entries();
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
