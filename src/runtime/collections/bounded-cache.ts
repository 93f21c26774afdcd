/**
 * A map that empties itself when it is full, so a hit costs no bookkeeping. It suits entries that
 * are cheap to recompute and a limit that normal use does not reach.
 */
export class BoundedCache<Key, Value> extends Map<Key, Value> {
  constructor(private readonly entriesMax: number) {
    super();
  }

  override set(key: Key, value: Value): this {
    if (this.size >= this.entriesMax) this.clear();
    return super.set(key, value);
  }

  /** The built-in method does not call `set`, and so would exceed the limit. */
  override getOrInsert(key: Key, value: Value): Value {
    if (!this.has(key)) this.set(key, value);
    return this.get(key) as Value;
  }

  /** The built-in method does not call `set`, and so would exceed the limit. */
  override getOrInsertComputed(key: Key, compute: (key: Key) => Value): Value {
    if (!this.has(key)) this.set(key, compute(key));
    return this.get(key) as Value;
  }
}
