/**
 * A cache that keeps at least the `size` most recently set entries, and at most twice as many. It
 * drops the older half at once, so it needs no bookkeeping per entry.
 */
export class RecentMap<Key, Value> {
  private newer = new Map<Key, Value>();
  private older = new Map<Key, Value>();

  constructor(private readonly size: number) {}

  get(key: Key): Value | undefined {
    return this.newer.get(key) ?? this.older.get(key);
  }

  delete(key: Key): void {
    this.newer.delete(key);
    this.older.delete(key);
  }

  set(key: Key, value: Value): void {
    if (this.newer.size >= this.size) {
      this.older = this.newer;
      this.newer = new Map();
    }
    this.newer.set(key, value);
  }
}
