/** Overlays one batch's changes on a state map without modifying the map. */

/** A map with pending changes. Unlike a `Map`, it iterates over changed entries last. */
export class OverlaidMap<Key, Value> {
  private readonly changed = new Map<Key, Value | undefined>();
  private added = 0;

  constructor(private readonly base: ReadonlyMap<Key, Value>) {}

  get size(): number {
    return this.base.size + this.added;
  }

  get(key: Key): Value | undefined {
    return this.changed.has(key) ? this.changed.get(key) : this.base.get(key);
  }

  set(key: Key, value: Value): void {
    if (this.get(key) === undefined) this.added += 1;
    this.changed.set(key, value);
  }

  delete(key: Key): void {
    if (this.get(key) !== undefined) this.added -= 1;
    this.changed.set(key, undefined);
  }

  *values(): Generator<Value> {
    for (const [key, value] of this.base) if (!this.changed.has(key)) yield value;
    for (const value of this.changed.values()) if (value !== undefined) yield value;
  }
}
