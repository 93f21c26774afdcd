/**
 * The documents that one thread last read or wrote under a lock. Another thread or replica may have
 * changed them since, so storage checks each one that a commit uses, unless it `isOverwritten`.
 */
import {
  type Changes,
  type DocumentKey,
  documentName,
  type Locked,
  type Position,
  type RowKey,
  type StoredDocument,
} from '../store.js';

/** A few rows each for ten thousand users. Beyond it, all rows are read again. */
const CHARACTERS_MAX = 8_000_000;

export class KnownRows {
  /** Null for a document that does not exist. */
  private readonly rows = new Map<string, StoredDocument | null>();
  private characters = 0;
  private history = '';

  /** Forgets all rows after a restore or a failover, which may have lost this thread's writes. */
  follow({ epoch, serverStart }: Position): void {
    const history = `${epoch} ${serverStart}`;
    if (history !== this.history) this.clear();
    this.history = history;
  }

  /** The live documents among these rows, or undefined if a row to be compared is unknown. */
  read(rows: readonly RowKey[], nowMs: number): Locked['documents'] | undefined {
    const documents = new Map<string, StoredDocument>();
    for (const row of rows) {
      if (row.isNew) continue;
      const name = documentName(row);
      const known = this.rows.get(name);
      if (known === undefined && !row.isOverwritten) return undefined;
      if (known && isLive(known, nowMs)) documents.set(name, known);
    }
    return documents;
  }

  /** Remembers rows as a commit was decided on them. */
  learn(rows: readonly RowKey[], { documents }: Locked): void {
    if (this.characters > CHARACTERS_MAX) this.clear();
    for (const row of rows) if (!row.isNew) this.set(row, documents.get(documentName(row)) ?? null);
  }

  /** Applies a commit to the rows that are already known. */
  update({ documents: changes = [] }: Changes, { documents, storeTimeMs }: Locked): void {
    if (this.rows.size === 0) return;
    const written = new Set<string>();
    for (const change of changes) {
      const name = documentName(change);
      const known = this.rows.get(name);
      if (known === undefined) continue;
      const before = written.has(name) ? known : documents.get(name);
      written.add(name);
      if (change.op === 'delete') {
        this.set(change, null);
        continue;
      }
      const { kind, id, body, expiresAtMs } = change;
      const version = before && isLive(before, storeTimeMs) ? before.version + 1 : 1;
      this.set(change, { kind, id, version, body, expiresAtMs });
    }
  }

  private clear(): void {
    this.rows.clear();
    this.characters = 0;
  }

  private set(key: DocumentKey, document: StoredDocument | null): void {
    const name = documentName(key);
    const before = this.rows.get(name);
    if (before === undefined) this.characters += name.length;
    this.characters += (document?.body.length ?? 0) - (before?.body.length ?? 0);
    this.rows.set(name, document);
  }
}

function isLive({ expiresAtMs }: StoredDocument, nowMs: number): boolean {
  return expiresAtMs === null || expiresAtMs > nowMs;
}
