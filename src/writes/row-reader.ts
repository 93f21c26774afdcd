/** Reads KV rows without a lock. */
import type { KeyValue, KvEntry } from '../storage/store.js';

type Found = ReadonlyMap<string, KvEntry>;

/** Rows that are asked for together are read together: a batch of questions is one statement. */
export class RowReader {
  private asking: { readonly keys: string[]; readonly found: Promise<Found> } | undefined;

  constructor(private readonly kv: Pick<KeyValue, 'get'>) {}

  /** Undefined for a row that is absent or has expired; rejects with what the store says. */
  async get(key: string): Promise<KvEntry | undefined> {
    this.asking ??= this.ask();
    this.asking.keys.push(key);
    return (await this.asking.found).get(key);
  }

  private ask(): { readonly keys: string[]; readonly found: Promise<Found> } {
    const keys: string[] = [];
    const found = Promise.resolve().then(() => {
      this.asking = undefined;
      return this.kv.get([...new Set(keys)]);
    });
    return { keys, found };
  }
}
