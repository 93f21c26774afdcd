/**
 * Interns names that many records share. Without it, 10,000 users in 200 groups each would take an
 * extra 200 MB of memory.
 */
import { BoundedCache } from '#runtime/collections/bounded-cache.js';

/** The limit is far more than a company has groups. Eviction only costs some sharing. */
const NAMES_MAX = 100_000;

export class SharedNames {
  private readonly names = new BoundedCache<string, string>(NAMES_MAX);

  /** Returns the interned copy of each name. */
  of(names: readonly string[]): readonly string[] {
    return names.map((name) => this.names.getOrInsert(name, name));
  }
}
