/**
 * Reusable record keys, so that a stream does not grow with every new item: see
 * `docs/internals/adr/0006-slots.md`.
 */

/** Allocates slots for one batch. */
export class Slots {
  /**
   * `oldest` yields candidates for reuse, oldest first. `isFree` reports whether a slot's item
   * ended long enough ago. `next` is the first slot that was never used.
   */
  constructor(
    private readonly oldest: Iterator<number>,
    private readonly isFree: (slot: number) => boolean,
    private next: number,
  ) {}

  /** Returns the oldest candidate if it is free, or else a new slot. Never returns one twice. */
  take(): number {
    const { value: slot, done } = this.oldest.next();
    if (done !== true && this.isFree(slot)) return slot;
    this.next += 1;
    return this.next - 1;
  }
}
