/** Reads KV rows without a lock. */
import type { KeyValue, KvEntry } from '../store.js';

type Found = ReadonlyMap<string, KvEntry>;

/** Reads requested before the next microtask share one query. */
export class RowReader {
  private batch: { readonly keys: string[]; readonly found: Promise<Found> } | undefined;

  constructor(private readonly kv: KeyValue) {}

  /** Undefined if the row is absent or has expired. Rejects with the storage error. */
  async get(key: string): Promise<KvEntry | undefined> {
    this.batch ??= this.startBatch();
    this.batch.keys.push(key);
    return (await this.batch.found).get(key);
  }

  private startBatch(): { readonly keys: string[]; readonly found: Promise<Found> } {
    const keys: string[] = [];
    const found = Promise.resolve().then(() => {
      this.batch = undefined;
      return this.kv.get([...new Set(keys)]);
    });
    return { keys, found };
  }
}
