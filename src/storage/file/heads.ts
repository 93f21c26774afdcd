/**
 * Each stream's newest record, the epoch and the storage clock, in shared memory. The storage
 * thread writes them before acknowledging a commit, and actor threads read them before each
 * decision, so an empty catch-up read needs no message.
 */
import type { Cursor, SharedRevision } from '../store.js';

/** Slots in shared memory (24 KB). A stream without one needs a message for each catch-up read. */
export const SHARED_STREAMS_MAX = 1_000;

const EPOCH = 0;
const CLOCK = 1;
const REVISION = 2;
const DOCUMENT_BYTES = 3;
const DOCUMENT_BYTES_MAX = 4;
const FIRST_STREAM = 5;
const WORDS_PER_STREAM = 3;
/** Word offsets within a stream's slot. */
const ID = 0;
const BATCH = 1;
const IS_SHORT_LIVED = 2;

export const NO_CURSOR: Cursor = { id: 0, batch: '' };

/** Created by the storage thread, and passed to every actor thread. */
export function makeSharedHeads(): SharedArrayBuffer {
  return new SharedArrayBuffer(
    (FIRST_STREAM + SHARED_STREAMS_MAX * WORDS_PER_STREAM) * BigInt64Array.BYTES_PER_ELEMENT,
  );
}

/** 16 hex digits as a signed word; '' is 0. */
function wordOf(hex: string): bigint {
  return hex === '' ? 0n : BigInt.asIntN(64, BigInt(`0x${hex}`));
}

/** Counters that change with the epoch and with each commit to a stream; cheap to read. */
interface Revisions {
  readonly all: Int32Array;
  /** A second counter, which ignores commits to streams that are marked as short-lived. */
  readonly quiet: Int32Array;
}

function revisionsIn(shared: SharedArrayBuffer): Revisions {
  const at = REVISION * BigInt64Array.BYTES_PER_ELEMENT;
  const quiet = new Int32Array(shared, at + Int32Array.BYTES_PER_ELEMENT, 1);
  return { all: new Int32Array(shared, at, 1), quiet };
}

/** The storage thread's side. */
export class HeadsWriter {
  private readonly words: BigInt64Array;
  private readonly revisions: Revisions;
  private readonly slots = new Map<string, number>();
  private readonly heads = new Map<string, Cursor>();
  private readonly shortLived = new Set<string>();

  constructor(shared: SharedArrayBuffer) {
    this.words = new BigInt64Array(shared);
    this.revisions = revisionsIn(shared);
  }

  setEpoch(epoch: string): void {
    Atomics.store(this.words, EPOCH, wordOf(epoch));
    Atomics.add(this.revisions.all, 0, 1);
    Atomics.add(this.revisions.quiet, 0, 1);
  }

  setClock(nowMs: number): void {
    Atomics.store(this.words, CLOCK, BigInt(Math.trunc(nowMs)));
  }

  setDocumentBytes(bytes: number): void {
    Atomics.store(this.words, DOCUMENT_BYTES, BigInt(bytes));
  }

  setDocumentBytesMax(bytes: number): void {
    Atomics.store(this.words, DOCUMENT_BYTES_MAX, BigInt(Math.ceil(bytes)));
  }

  get(stream: string): Cursor {
    return this.heads.get(stream) ?? NO_CURSOR;
  }

  set(stream: string, head: Cursor, isShortLived = false): void {
    // The commit that first marks a stream as short-lived still changes `quiet`, because the
    // stream's followers have been watching that counter.
    const isQuiet = this.shortLived.has(stream);
    if (isShortLived) this.shortLived.add(stream);
    this.heads.set(stream, head);
    const slot = this.slots.get(stream);
    if (slot !== undefined) this.write(slot, stream);
    Atomics.add(this.revisions.all, 0, 1);
    if (!isQuiet) Atomics.add(this.revisions.quiet, 0, 1);
  }

  all(): ReadonlyMap<string, Cursor> {
    return this.heads;
  }

  /** Returns the stream's slot, allocating it if needed; undefined if all are taken. */
  slot(stream: string): number | undefined {
    const known = this.slots.get(stream);
    if (known !== undefined || this.slots.size === SHARED_STREAMS_MAX) return known;
    const slot = this.slots.size;
    this.slots.set(stream, slot);
    this.write(slot, stream);
    return slot;
  }

  private write(slot: number, stream: string): void {
    const head = this.get(stream);
    const at = FIRST_STREAM + slot * WORDS_PER_STREAM;
    if (this.shortLived.has(stream)) Atomics.store(this.words, at + IS_SHORT_LIVED, 1n);
    // Batch first: a reader between the two stores sees a mismatch, never a false match.
    Atomics.store(this.words, at + BATCH, wordOf(head.batch));
    Atomics.store(this.words, at + ID, BigInt(head.id));
  }
}

/** An actor thread's side. */
export class HeadsReader {
  private readonly words: BigInt64Array;
  private readonly revisions: Revisions;
  private readonly slots = new Map<string, number>();
  private epochWord: bigint | undefined;
  private epochText = '';
  /** Caches the conversion of each stream's last compared batch ID. */
  private readonly batchWords = new Map<string, { readonly text: string; readonly word: bigint }>();

  constructor(shared: SharedArrayBuffer) {
    this.words = new BigInt64Array(shared);
    this.revisions = revisionsIn(shared);
  }

  /** Call before comparing the position, so that a commit in between changes the revision. */
  revision(cursors: Readonly<Record<string, Cursor>>): SharedRevision {
    const { all, quiet } = this.revisions;
    // Read before the short-lived flags, so that flagging a stream afterward invalidates this
    // value.
    const value = Atomics.load(quiet, 0);
    const needsAll = Object.keys(cursors).some((stream) => this.mayBeShortLived(stream));
    return needsAll ? { word: all, value: Atomics.load(all, 0) } : { word: quiet, value };
  }

  private mayBeShortLived(stream: string): boolean {
    const slot = this.slots.get(stream);
    if (slot === undefined) return true;
    return Atomics.load(this.words, FIRST_STREAM + slot * WORDS_PER_STREAM + IS_SHORT_LIVED) === 1n;
  }

  learn(slots: Readonly<Record<string, number>>): void {
    for (const [stream, slot] of Object.entries(slots)) this.slots.set(stream, slot);
  }

  epoch(): string {
    const word = Atomics.load(this.words, EPOCH);
    if (word !== this.epochWord) {
      this.epochWord = word;
      this.epochText = BigInt.asUintN(64, word).toString(16).padStart(16, '0');
    }
    return this.epochText;
  }

  /** A lower bound of the storage clock. */
  clockMs(): number {
    return Number(Atomics.load(this.words, CLOCK));
  }

  /** The used fraction of the memory for documents and counters. */
  fill(): number {
    const bytes = Number(Atomics.load(this.words, DOCUMENT_BYTES));
    return bytes / Number(Atomics.load(this.words, DOCUMENT_BYTES_MAX));
  }

  /** True if the stream has nothing after the cursor. False if its slot is unknown. */
  isAt(stream: string, cursor: Cursor): boolean {
    const slot = this.slots.get(stream);
    if (slot === undefined) return false;
    const at = FIRST_STREAM + slot * WORDS_PER_STREAM;
    if (Atomics.load(this.words, at + ID) !== BigInt(cursor.id)) return false;
    return Atomics.load(this.words, at + BATCH) === this.batchWord(stream, cursor.batch);
  }

  private batchWord(stream: string, text: string): bigint {
    const known = this.batchWords.get(stream);
    if (known?.text === text) return known.word;
    // A malformed batch ID matches nothing here, so the storage thread evaluates the cursor.
    const word = /^([0-9a-f]{16})?$/.test(text) ? wordOf(text) : -1n;
    this.batchWords.set(stream, { text, word });
    return word;
  }
}
