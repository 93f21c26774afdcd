/**
 * Caches decisions. Agents repeat the same requests, and a decision depends only on the request.
 */
import { hash } from 'node:crypto';

/** Per generation. Sized for the repeated requests of a large fleet. */
const ENTRIES_MAX = 5_000;

/** Caches a pure function. Two generations approximate LRU without tracking the oldest entry. */
export class ResultCache<Result> {
  /** Decisions are keyed by `nameOf`, a hash, because requests may contain secrets. */
  private recent = new Map<string, Result>();
  private older = new Map<string, Result>();

  get(name: string): Result | undefined {
    const recent = this.recent.get(name);
    if (recent !== undefined) return recent;
    const older = this.older.get(name);
    if (older !== undefined) this.set(name, older);
    return older;
  }

  set(name: string, result: Result): void {
    if (this.recent.size >= ENTRIES_MAX) {
      this.older = this.recent;
      this.recent = new Map();
    }
    this.recent.set(name, result);
  }
}

/** `query` must be plain JSON that contains every input of the result. */
export function nameOf(query: unknown): string {
  return hash('sha256', JSON.stringify(query), 'base64');
}
