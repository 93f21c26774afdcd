/**
 * Session last-use times: collected in memory on the hot path and written in batches to rows that
 * expire with their sessions, never replayed or written per request. Another replica may have seen
 * a later use, so these rows are read before a session is rejected as idle.
 */
import type { KeyValue } from '../../../storage/store.js';
import { RowReader } from '../../../writes/row-reader.js';
import type { NoteUse } from './contract.js';
import type { KnownSession } from './state.js';

/** How often what was noted is written. */
const WRITTEN_EVERY_MS = 5_000;
/**
 * A session is noted again only after this: with the pause between two writes, and the time for
 * which front threads remember who was let in, `lastUsedAt` is exact to a minute.
 */
const NOTED_EVERY_MS = 30_000;
/** Uses in one commit: keeps it in the tens of milliseconds. */
const WRITTEN_AT_ONCE_MAX = 2_000;

/** The row that says when a session was last used. */
export function useKvKey(id: string): string {
  return `session-use/${id}`;
}

/** What one replica has noted. A crash loses what was not written yet. */
export class LastUse {
  private readonly noted = new Map<string, number>();
  private readonly rows: RowReader;
  private takenAtMs = 0;

  constructor(kv: Pick<KeyValue, 'get'>) {
    this.rows = new RowReader(kv);
  }

  /** On the hot path: no I/O, and most calls only compare two numbers. */
  note(session: KnownSession, storeTimeMs: number): void {
    session.usedAtMs = Math.max(session.usedAtMs, storeTimeMs);
    if (storeTimeMs - session.notedAtMs < NOTED_EVERY_MS) return;
    session.notedAtMs = storeTimeMs;
    this.noted.set(session.id, storeTimeMs);
  }

  /** What is to be written now, and is not noted any more. */
  take(storeTimeMs: number): NoteUse | undefined {
    const sinceMs = Math.abs(storeTimeMs - this.takenAtMs);
    if (this.noted.size === 0 || sinceMs < WRITTEN_EVERY_MS) return undefined;
    this.takenAtMs = storeTimeMs;
    const taken = new Map([...this.noted].slice(0, WRITTEN_AT_ONCE_MAX));
    for (const id of taken.keys()) this.noted.delete(id);
    return { usedAtMs: taken };
  }

  /** As all replicas know it. */
  async of(session: KnownSession): Promise<number> {
    const row = await this.rows.get(useKvKey(session.id));
    session.usedAtMs = Math.max(session.usedAtMs, Number(row?.value ?? 0));
    return session.usedAtMs;
  }
}
