/**
 * Rejects pending waits when a long-lived object, such as a thread or connection, ends. Racing each
 * wait against one long-lived promise would keep every result in memory until then.
 */
export class Lifetime {
  private readonly waiting = new Set<(reason: unknown) => void>();
  private ended: { readonly reason: unknown } | undefined;

  /** Settles as `work` does, but rejects as soon as the lifetime has ended. */
  within<Result>(work: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.ended === undefined) this.waiting.add(reject);
      else reject(this.ended.reason);
      void work.then(resolve, reject).then(() => this.waiting.delete(reject));
    });
  }

  /** Rejects all pending waits with `reason`. Later waits get the first reason that was given. */
  end(reason: unknown): void {
    this.ended ??= { reason };
    for (const reject of this.waiting) reject(reason);
    this.waiting.clear();
  }
}
