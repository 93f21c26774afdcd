/**
 * Reusable record keys, so that a stream does not grow with every new item: see
 * `docs/internals/adr/0006-slots.md`.
 */

/** Of one batch. */
export class Slots {
  /**
   * `oldest`: slots that may be free, the oldest first. `isFree`: whether what is in one has been
   * over for long. `next`: one that was never used.
   */
  constructor(
    private readonly oldest: Iterator<number>,
    private readonly isFree: (slot: number) => boolean,
    private next: number,
  ) {}

  /** The oldest one, if it is free; else a new one. None is taken twice. */
  take(): number {
    const { value: slot, done } = this.oldest.next();
    if (done !== true && this.isFree(slot)) return slot;
    this.next += 1;
    return this.next - 1;
  }
}
