/**
 * Where each stream's records are in the files that were loaded at startup. Every actor replays its
 * own streams, and without this index each of them would read and verify all of the files.
 */
import type { ScannedLine, Section } from './line-scanner.js';

/** Records that are closer than this share a section, which bounds the size of the index. */
const GAP_BYTES = 64 * 1024;

type GrowingSection = { -readonly [Key in keyof Section]: Section[Key] };

/** For one file. Build it from verified lines, in order. */
export class JournalIndex {
  private readonly sections = new Map<string, GrowingSection[]>();
  /** What follows the last indexed record, including everything that is appended later. */
  private readonly rest: GrowingSection = { line: 1, offset: 0, endOffset: Infinity };

  add(stream: string, { number, offset, start, end }: ScannedLine): void {
    const endOffset = offset + end - start + 1;
    const sections = this.sections.get(stream);
    const last = sections?.at(-1);
    if (last !== undefined && offset - last.endOffset < GAP_BYTES) last.endOffset = endOffset;
    else if (sections !== undefined) sections.push({ line: number, offset, endOffset });
    else this.sections.set(stream, [{ line: number, offset, endOffset }]);
    this.rest.line = number + 1;
    this.rest.offset = endOffset;
  }

  /** The parts of the file that can have records of these streams, in order and without overlap. */
  sectionsOf(streams: readonly string[]): Section[] {
    const all = streams.flatMap((stream) => this.sections.get(stream) ?? []);
    const merged: GrowingSection[] = [];
    for (const section of all.sort((one, other) => one.offset - other.offset)) {
      const last = merged.at(-1);
      if (last === undefined || section.offset > last.endOffset) merged.push({ ...section });
      else last.endOffset = Math.max(last.endOffset, section.endOffset);
    }
    return [...merged, this.rest];
  }
}
