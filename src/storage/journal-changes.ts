/** How a unit of work changes a journal; shared by the file and PostgreSQL backends. */
import type { Append, Cursor, Position, StoredRecord } from './store.js';

/** Keeps only the last append of each key, at its own position, and all appends without a key. */
export function lastOfEachKey(appends: readonly Append[]): readonly Append[] {
  const last = new Map<string, Append>();
  for (const append of appends) {
    if (append.key !== null) last.set(nameOf(append), append);
  }
  return appends.filter((append) => append.key === null || last.get(nameOf(append)) === append);
}

/** The length prefix keeps different stream and key pairs from colliding. */
function nameOf({ stream, key }: Append): string {
  return `${stream.length}/${stream}${key}`;
}

export function advancePosition(position: Position, records: readonly StoredRecord[]): Position {
  if (records.length === 0) return position;
  const cursors: Record<string, Cursor> = { ...position.cursors };
  for (const { stream, id, batch } of records) cursors[stream] = { id, batch };
  return { ...position, cursors };
}
