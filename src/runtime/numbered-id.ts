/**
 * Numbered IDs: UUIDs of version 7 that share a prefix, their *series*, and end in a counter. A set
 * of them takes one bit each. See docs/internals/adr/0013-numbered-ids.md.
 */
import { type Random, uuidV7 } from './random.js';

const SERIES_SIZE = 1_024;
/**
 * A series is replaced at this age. An ID's timestamp is that of its series, so it is at most this
 * much too early.
 */
const SERIES_AGE_MAX_MS = 600_000;
/** Fixed digits that distinguish numbered IDs from other UUIDs. */
const MARK = '-7a10-b';
const SERIES_LENGTH = 33;
const NUMBERED = /^[0-9a-f]{8}-[0-9a-f]{4}-7a10-b[0-9a-f]{3}-[0-9a-f]{9}[0-3][0-9a-f]{2}$/;

/** Generates numbered IDs. Each instance has its own random series, so instances never collide. */
export class NumberedIds {
  private series = '';
  private startedAtMs = 0;
  private count = SERIES_SIZE;

  constructor(private readonly random: Random) {}

  next(wallMs: number): string {
    const ageMs = Math.abs(wallMs - this.startedAtMs);
    if (this.count === SERIES_SIZE || ageMs > SERIES_AGE_MAX_MS) {
      const uuid = uuidV7(this.random, wallMs);
      this.series = uuid.slice(0, 13) + MARK + uuid.slice(20, SERIES_LENGTH);
      this.startedAtMs = wallMs;
      this.count = 0;
    }
    this.count += 1;
    return this.series + (this.count - 1).toString(16).padStart(3, '0');
  }
}

export function parseNumberedId(
  id: string,
): { readonly series: string; readonly number: number } | undefined {
  if (!NUMBERED.test(id)) return undefined;
  const number = Number.parseInt(id.slice(SERIES_LENGTH), 16);
  return { series: id.slice(0, SERIES_LENGTH), number };
}
