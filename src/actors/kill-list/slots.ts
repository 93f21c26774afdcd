/**
 * Assigns each kill a slot: the key of its record in the stream. A lift replaces the kill's record,
 * and a later kill reuses the slot, so the stream does not grow with the history of kills.
 */
import { Slots } from '#storage/writes/slots.js';

/**
 * How long a lifted kill keeps its slot. This exceeds the 7-day maximum lifetime of an approval
 * granted before the kill.
 */
export const LIFTED_KEPT_MS = 8 * 24 * 3600 * 1000;

interface Slotted {
  readonly slot: number | undefined;
  readonly isKilled: boolean;
  readonly atMs: number;
}

/** Tracks which target occupies each slot. Only `note` changes this state. */
export class KillSlots {
  /** The slots of active kills. */
  readonly byName = new Map<string, number>();
  /** When each slot was vacated, earliest first. */
  readonly left = new Map<number, number>();
  next = 1;
  private readonly names = new Map<number, string>();

  /**
   * Applies a record. Returns the slot's previous target if its lift was never seen, so that the
   * caller removes its entry.
   */
  note(name: string, { slot, isKilled, atMs }: Slotted): string | undefined {
    const before = this.byName.get(name);
    if (before !== undefined && before !== slot) {
      this.byName.delete(name);
      this.left.set(before, atMs);
    }
    if (slot === undefined) return undefined;
    const holder = this.names.get(slot);
    const isGone = holder !== undefined && holder !== name && this.byName.get(holder) === slot;
    if (isGone) this.byName.delete(holder);
    this.names.set(slot, name);
    this.next = Math.max(this.next, slot + 1);
    this.left.delete(slot);
    if (isKilled) this.byName.set(name, slot);
    else {
      this.byName.delete(name);
      this.left.set(slot, atMs);
    }
    return isGone ? holder : undefined;
  }
}

/** The slots for one batch's new kills: those vacated long enough ago, and then unused ones. */
export function freeSlotsOf({ left, next }: KillSlots, nowMs: number): Slots {
  const isFree = (slot: number): boolean => (left.get(slot) ?? nowMs) + LIFTED_KEPT_MS < nowMs;
  return new Slots(left.keys(), isFree, next);
}
