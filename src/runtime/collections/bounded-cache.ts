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
}
