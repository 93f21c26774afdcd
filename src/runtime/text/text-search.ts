/**
 * Searches texts for many strings at once, in a time that does not depend on their number.
 *
 * Each string is known by its *anchor*, its last characters. The search samples a few characters at
 * steps that are just short enough to fall within every anchor, so it skips most of a text.
 */

/** Shorter strings are ignored, because they would leave the search nothing to skip. */
export const SEARCHED_LENGTH_MIN = 6;
/** A sample is half an anchor. Four characters would not tell many hexadecimal strings apart. */
const ANCHOR_LENGTH_MAX = 16;
const SLOTS_PER_SAMPLE = 32;
const TABLE_BITS_MAX = 22;
/** Bounds the comparisons with contrived strings, such as thousands that share an anchor. */
const COMPARED_PER_CHARACTER = 8;
const COMPARED_MIN = 1_000_000;

export class TextSearch {
  private readonly byAnchor = new Map<string, string[]>();
  /** By the hash of a sample, a bit for each position at which an anchor has such a sample. */
  private readonly positions: Uint16Array;
  private readonly anchorLength: number;
  private readonly sampleLength: number;
  private readonly step: number;
  private readonly shift: number;
  private comparisonsLeft = COMPARED_MIN;

  constructor(strings: Iterable<string>) {
    const searched = [...strings].filter(({ length }) => length >= SEARCHED_LENGTH_MIN);
    const anchorLength = searched.reduce(
      (least, { length }) => Math.min(least, length),
      ANCHOR_LENGTH_MAX,
    );
    this.anchorLength = anchorLength;
    this.sampleLength = Math.ceil(anchorLength / 2);
    this.step = anchorLength - this.sampleLength + 1;
    const slots = SLOTS_PER_SAMPLE * this.step * (searched.length + 1);
    const bits = Math.min(Math.ceil(Math.log2(slots)), TABLE_BITS_MAX);
    this.positions = new Uint16Array(2 ** bits);
    this.shift = 32 - bits;
    for (const string of searched) {
      const anchor = string.slice(-anchorLength);
      this.byAnchor.getOrInsertComputed(anchor, () => []).push(string);
      for (let at = 0; at < this.step; at += 1) {
        const slot = this.slotAt(anchor, at);
        this.positions[slot] = (this.positions[slot] as number) | (1 << at);
      }
    }
  }

  /** False if a search has stopped at its bound, and so may have missed an occurrence. */
  get isComplete(): boolean {
    return this.comparisonsLeft >= 0;
  }

  /** Calls `visit` for each occurrence, in no particular order. Occurrences can overlap. */
  find(text: string, visit: (string: string, start: number) => void): void {
    if (this.byAnchor.size === 0 || !this.isComplete) return;
    const { step, positions, sampleLength } = this;
    this.comparisonsLeft += COMPARED_PER_CHARACTER * text.length;
    for (let at = step - 1; at + sampleLength <= text.length; at += step) {
      let bits = positions[this.slotAt(text, at)] as number;
      for (let start = at; bits !== 0; start -= 1, bits >>>= 1) {
        if ((bits & 1) === 1 && !this.compare(text, start, visit)) return;
      }
    }
  }

  /** Visits the strings whose anchor begins at `anchorStart`. Returns whether to continue. */
  private compare(
    text: string,
    anchorStart: number,
    visit: (string: string, start: number) => void,
  ): boolean {
    const end = anchorStart + this.anchorLength;
    for (const string of this.byAnchor.get(text.slice(anchorStart, end)) ?? []) {
      this.comparisonsLeft -= string.length;
      if (!this.isComplete) return false;
      if (text.endsWith(string, end)) visit(string, end - string.length);
    }
    return true;
  }

  private slotAt(text: string, at: number): number {
    let hash = 0;
    for (let next = at; next < at + this.sampleLength; next += 1) {
      hash = Math.imul(hash + text.charCodeAt(next), 0x9e3779b1);
    }
    return hash >>> this.shift;
  }
}
