/**
 * Runs identical requests of one batch only once, such as the same page of the audit log for many
 * open consoles. Sharing the result is safe, because all of them arrived before the work began.
 */

export class SameRequests {
  private readonly results = new Map<string, unknown>();

  /** The result of `work`, which runs only for the first request of this kind and payload. */
  once<Result>(kind: string, payload: unknown, work: () => Result): Result {
    const key = `${kind} ${JSON.stringify(payload)}`;
    return this.results.getOrInsertComputed(key, work) as Result;
  }
}
