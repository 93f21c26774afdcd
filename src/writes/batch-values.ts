/** The KV rows that a write batch read under the lock, including changes within the batch. */
import type { KvChange, KvEntry, Locked } from '../storage/store.js';
import {
  type Idempotency,
  type IdempotencyRow,
  idempotencyChange,
  idempotencyKvKey,
  storedAnswer,
} from './idempotency.js';

/** One batch's rows; what it does with idempotent calls is here, the same for every actor. */
export class BatchValues {
  /** In the order in which they were made. */
  readonly changes: KvChange[] = [];
  private readonly entries = new Map<string, KvEntry | undefined>();

  constructor(private readonly locked: Pick<Locked, 'kv' | 'storeTimeMs'>) {}

  /** A live row as it is now within this batch; undefined when absent, expired or deleted. */
  get(key: string): KvEntry | undefined {
    return this.entries.has(key) ? this.entries.get(key) : this.locked.kv.get(key);
  }

  change(change: KvChange): void {
    this.changes.push(change);
    const { key } = change;
    if (change.op === 'put' || change.op === 'add') {
      this.entries.set(key, { value: change.value, expiresAtMs: change.expiresAtMs });
    } else if (change.op === 'raise') {
      const value = String(Math.max(change.to, Number(this.get(key)?.value ?? 0)));
      this.entries.set(key, { value, expiresAtMs: change.expiresAtMs });
    } else {
      this.entries.set(key, undefined);
    }
  }

  /** What the same call was answered before; undefined for a new one. Throws as `storedAnswer`. */
  answered<Answer>(idempotency: Idempotency | undefined): Answer | undefined {
    if (!idempotency) return undefined;
    return storedAnswer<Answer>(idempotency, this.get(idempotencyKvKey(idempotency)));
  }

  /** So that the same call again is answered the same; nothing without an `Idempotency-Key`. */
  remember(idempotency: Idempotency | undefined, answer: unknown, ref?: string): void {
    if (!idempotency) return;
    const key = idempotencyKvKey(idempotency);
    const row = { bodyHmac: idempotency.bodyHmac, answer, ...(ref === undefined ? {} : { ref }) };
    const change = idempotencyChange(key, row, this.locked.storeTimeMs);
    // A row that is not there cannot be locked: of two calls at once one starts over and finds it.
    this.change(this.get(key) === undefined ? { ...change, op: 'add' } : change);
  }

  /** The audit ref that was stored with the first response. */
  auditRefOf(idempotency: Idempotency | undefined): string | undefined {
    const entry = idempotency && this.get(idempotencyKvKey(idempotency));
    return entry && (JSON.parse(entry.value) as IdempotencyRow<unknown>).ref;
  }
}
