/**
 * A deterministic in-memory model of the storage interface, in which every operation is atomic. It
 * is the reference for the other backends, and the simulation's storage. `ModelStore` is a
 * replica's or thread's handle on it.
 */

import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';
import { LeaseTable } from '#storage/lease-table.js';
import {
  type Append,
  CATCH_UP_PAGE_MAX,
  type CatchUp,
  type Changes,
  COMMIT_ATTEMPTS_MAX,
  type Committed,
  type Cursor,
  documentName,
  type KvEntry,
  type Locked,
  type Position,
  type StoredDocument,
  type StoredRecord,
  type UnitOfWork,
} from '#storage/store.js';
import { StoreError } from '#storage/store-error.js';
import { ModelEvidence } from './model-evidence.js';
import { ModelTables } from './model-tables.js';

interface Stream {
  /** Live records in id order. */
  readonly records: StoredRecord[];
  /** The batch ID of every record ID in this history, including replaced records. */
  readonly marks: Map<number, string>;
}

/** A snapshot of the data, which `restore` applies. */
export interface ModelBackup {
  readonly epoch: string;
  readonly newestId: number;
  readonly streams: ReadonlyMap<string, Stream>;
  readonly tables: ModelTables;
  readonly evidence: ModelEvidence;
}

/** One store's data; deterministic on an injected clock and seeded randomness. */
export class ModelDatabase {
  tables = new ModelTables();
  evidence = new ModelEvidence();
  readonly leases = new LeaseTable();
  private epoch: string;
  private readonly replaced = new Set<string>();
  private serverStart = 1;
  private historyChanged = false;
  private newestId = 0;
  private streams = new Map<string, Stream>();

  constructor(
    private readonly clock: Clock,
    private readonly random: Random,
  ) {
    this.epoch = this.mark();
  }

  nowMs(): number {
    return this.clock.wallMs();
  }

  /** Simulates a restart: no data is lost, but the server's start time changes. */
  restart(): void {
    this.serverStart += 1;
  }

  takeBackup(): ModelBackup {
    const { epoch, newestId } = this;
    return {
      epoch,
      newestId,
      streams: copyOf(this.streams),
      tables: this.tables.copy(),
      evidence: this.evidence.copy(),
    };
  }

  /** Restores a backup. IDs may then be reused. */
  restore(backup: ModelBackup): void {
    this.epoch = backup.epoch;
    this.newestId = backup.newestId;
    this.streams = copyOf(backup.streams);
    this.tables = backup.tables.copy();
    this.evidence = backup.evidence.copy();
    this.restart();
  }

  replay(
    streams: readonly string[],
    onRecords: (records: readonly StoredRecord[]) => void,
  ): Position {
    const cursors = Object.fromEntries(streams.map((stream) => [stream, { id: 0, batch: '' }]));
    let position: Position = { epoch: this.epoch, serverStart: this.startText(), cursors };
    for (let more = true; more;) {
      const page = this.catchUp(position);
      if (page.records.length > 0) onRecords(page.records);
      ({ position, more } = page);
    }
    return position;
  }

  catchUp(position: Position, limit = CATCH_UP_PAGE_MAX): CatchUp {
    this.checkHistory(position);
    const records: StoredRecord[] = [];
    const cursors: Record<string, Cursor> = {};
    let more = false;
    for (const [stream, cursor] of Object.entries(position.cursors)) {
      const after = (this.streams.get(stream)?.records ?? []).filter(({ id }) => id > cursor.id);
      const page = after.slice(0, limit - records.length);
      const last = page.at(-1);
      more ||= page.length < after.length;
      cursors[stream] = last === undefined ? cursor : { id: last.id, batch: last.batch };
      records.push(...page);
    }
    const reached = { epoch: this.epoch, serverStart: this.startText(), cursors };
    return { position: reached, records, storeTimeMs: this.nowMs(), more };
  }

  commit(unit: UnitOfWork, decide: (locked: Locked) => Changes): Committed {
    for (let attempt = 1; attempt <= COMMIT_ATTEMPTS_MAX; attempt += 1) {
      const locked = this.lock(unit);
      this.requireTerm(unit);
      const changes = decide(locked);
      for (const { stream } of changes.appends ?? []) {
        if (!unit.streams.includes(stream)) throw new RangeError(`Stream ${stream} is not locked.`);
      }
      const committed = this.write(locked.position, changes);
      if (committed !== undefined) return committed;
    }
    throw new StoreError('write_refused', 'A key to be inserted is still in use.');
  }

  replaceEpoch(seenEpoch: string): string {
    const cameBack = this.replaced.has(this.epoch);
    if (cameBack || (this.epoch === seenEpoch && this.historyChanged)) {
      this.replaced.add(this.epoch);
      this.epoch = this.mark();
      this.historyChanged = false;
    }
    return this.epoch;
  }

  private requireTerm({ fence }: UnitOfWork): void {
    if (fence === undefined || this.leases.holds(fence, this.nowMs())) return;
    throw new StoreError('fenced', `The term of ${fence.lease} is over.`);
  }

  private lock(unit: UnitOfWork): Locked {
    const { records, position, storeTimeMs } = this.catchUp(unit.position, Infinity);
    const kv = new Map<string, KvEntry>();
    for (const key of unit.kv ?? []) {
      const entry = this.tables.value(key, storeTimeMs);
      if (entry !== undefined) kv.set(key, entry);
    }
    const documents = new Map<string, StoredDocument>();
    for (const key of [...(unit.rows ?? []), ...(unit.documents ?? [])]) {
      const document = this.tables.document(key, storeTimeMs);
      if (document !== undefined) documents.set(documentName(key), document);
    }
    return { records, position, kv, documents, storeTimeMs };
  }

  /** Applies all changes, or none and returns undefined if an `add` hits a live row. */
  private write(before: Position, changes: Changes): Committed | undefined {
    const nowMs = this.nowMs();
    const draft = this.tables.copy();
    for (const change of changes.kv ?? []) {
      if (!draft.changeValue(change, nowMs)) return undefined;
    }
    for (const change of changes.documents ?? []) draft.changeDocument(change, nowMs);
    for (const change of changes.counters ?? []) draft.count(change, nowMs);
    this.tables = draft;
    this.evidence.enqueue(changes.evidence ?? []);
    const records = this.append(changes.appends ?? []);
    const cursors: Record<string, Cursor> = { ...before.cursors };
    for (const { stream, id, batch } of records) cursors[stream] = { id, batch };
    return { records, position: { ...before, cursors }, storeTimeMs: nowMs };
  }

  private append(appends: readonly Append[]): StoredRecord[] {
    const batch = this.mark();
    const written: StoredRecord[] = [];
    for (const { stream: name, key, body } of appends) {
      this.newestId += 1;
      const record = { stream: name, id: this.newestId, batch, key, body };
      const stream = this.streams.getOrInsertComputed(name, () => ({
        records: [],
        marks: new Map<number, string>(),
      }));
      stream.marks.set(record.id, batch);
      for (const list of [stream.records, written]) {
        const replaced =
          key === null ? -1 : list.findIndex((old) => old.stream === name && old.key === key);
        if (replaced >= 0) list.splice(replaced, 1);
        list.push(record);
      }
    }
    return written;
  }

  /** Throws `history_changed` unless the record at every cursor belongs to this history. */
  private checkHistory(position: Position): void {
    if (position.epoch !== this.epoch) {
      throw new StoreError('history_changed', 'The position belongs to a different epoch.');
    }
    for (const [stream, { id, batch }] of Object.entries(position.cursors)) {
      if (id === 0 || this.streams.get(stream)?.marks.get(id) === batch) continue;
      this.historyChanged = true;
      throw new StoreError('history_changed', `Stream ${stream} has lost records.`);
    }
  }

  private startText(): string {
    return String(this.serverStart);
  }

  private mark(): string {
    return Buffer.from(this.random.bytes(8)).toString('hex');
  }
}

function copyOf(streams: ReadonlyMap<string, Stream>): Map<string, Stream> {
  return new Map(
    [...streams].map(([name, stream]) => [
      name,
      { records: [...stream.records], marks: new Map(stream.marks) },
    ]),
  );
}
