/**
 * Caches decisions. Agents repeat the same requests, and a decision depends only on the request.
 */

import { hash } from 'node:crypto';
import { RecentMap } from '#runtime/collections/recent-map.js';

/**
 * The entries in each generation of the cache, sized for the repeated requests of a large fleet.
 */
const ENTRIES_MAX = 5_000;

/** Caches a pure function. Decisions are keyed by `nameOf`, as requests may contain secrets. */
export class ResultCache<Result> extends RecentMap<string, Result> {
  constructor() {
    super(ENTRIES_MAX);
  }

  /** A hit counts as a new entry, so that results in use stay cached. */
  override get(name: string): Result | undefined {
    const result = super.get(name);
    if (result !== undefined) this.set(name, result);
    return result;
  }
}

/** Returns a cache key. `query` must be plain JSON that contains every input of the result. */
export function nameOf(query: unknown): string {
  return hash('sha256', JSON.stringify(query), 'base64');
}
