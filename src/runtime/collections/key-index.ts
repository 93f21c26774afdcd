/**
 * Searches a map whose keys are never deleted, by prefix or by any part. The index is built on
 * first use and catches up on each search, so writes and replays pay nothing for it.
 */
import type { Clock } from '../time/clock.js';
import { hasPart, PartIndex } from './part-index.js';

/** One page of the entries that begin with `prefix`, in code unit order. */
export interface PrefixPage {
  readonly prefix: string;
  /** Text that the entries must also contain, as `hasPart` defines it. */
  readonly part?: string | undefined;
  readonly isDescending?: boolean | undefined;
  /** The last entry of the previous page; '' for the first page. */
  readonly after: string;
  readonly limit: number;
}

/** The maximum number of entries in a chunk, few enough that an insertion moves little memory. */
const CHUNK_MAX = 512;
/**
 * The keys that are indexed, in a few milliseconds, before the event loop serves other requests.
 */
const KEYS_PER_TURN = 2_000;
/** With more matches of a part than this, walking in order fills a page sooner than sorting. */
const SORTED_MAX = 500;
/** A noncharacter, which sorts after the characters of names. */
const LAST_UNIT = '\uffff';

export class KeyIndex {
  /** Each chunk is sorted and nonempty, and the chunks are in order. */
  private readonly chunks: string[][] = [];
  /**
   * Iterates over the source's keys. It is advanced only while keys remain, because an exhausted
   * iterator would miss later ones.
   */
  private keys: Iterator<string> | undefined;
  /** The entries that are indexed so far, in the order of the source. */
  private readonly entries: string[] = [];
  private readonly parts = new PartIndex();
  private partsIndexed = 0;

  /** `entryOf` returns the text under which a key is found. It must be unique and constant. */
  constructor(
    private readonly source: { readonly size: number; keys(): Iterator<string> },
    private readonly entryOf: (key: string) => string = (key) => key,
  ) {}

  async find(
    page: PrefixPage,
    clock: Pick<Clock, 'afterTurn'>,
    accepts: (entry: string) => boolean = () => true,
  ): Promise<string[]> {
    const { prefix, part = '', after, limit } = page;
    while (this.indexMore() || (part.length > 1 && this.indexMoreParts())) {
      await new Promise<void>((resolve) => clock.afterTurn(resolve));
    }
    const found: string[] = [];
    for (const entry of this.candidates(page)) {
      if (found.length === limit) break;
      const isMatch = entry !== after && entry.startsWith(prefix) && hasPart(entry, part);
      if (isMatch && accepts(entry)) found.push(entry);
    }
    return found;
  }

  /**
   * Yields entries in the page's order. They include all of its matches, and `find` filters them.
   */
  private *candidates(page: PrefixPage): Generator<string> {
    const { part = '', after, isDescending } = page;
    const few = part.length > 1 ? this.parts.find(part, SORTED_MAX)?.sort() : undefined;
    if (few !== undefined) {
      if (isDescending) yield* few.filter((entry) => after === '' || entry < after).reverse();
      else yield* few.filter((entry) => entry > after);
      return;
    }
    // A part of one character matches only at the start, so it works as a prefix.
    const prefix = page.prefix || (part.length === 1 ? part : '');
    const end = prefix + LAST_UNIT;
    const entries = isDescending
      ? this.before(after !== '' && after < end ? after : end)
      : this.from(after !== '' && after > prefix ? after : prefix);
    for (const entry of entries) {
      if (!entry.startsWith(prefix)) return;
      yield entry;
    }
  }

  /** Indexes the next keys of the source, and returns whether more remain. */
  private indexMore(): boolean {
    this.keys ??= this.source.keys();
    const end = Math.min(this.source.size, this.entries.length + KEYS_PER_TURN);
    while (this.entries.length < end) {
      const entry = this.entryOf(this.keys.next().value);
      this.entries.push(entry);
      this.add(entry);
    }
    return this.entries.length < this.source.size;
  }

  private indexMoreParts(): boolean {
    const more = this.entries.slice(this.partsIndexed, this.partsIndexed + KEYS_PER_TURN);
    for (const entry of more) this.parts.add(entry);
    this.partsIndexed += more.length;
    return this.partsIndexed < this.entries.length;
  }

  private add(entry: string): void {
    const at = this.chunkOf(entry);
    const chunk = this.chunks[at];
    if (chunk === undefined) this.chunks.push([entry]);
    else {
      chunk.splice(positionOf(chunk, entry), 0, entry);
      if (chunk.length > CHUNK_MAX) this.chunks.splice(at + 1, 0, chunk.splice(CHUNK_MAX / 2));
    }
  }

  private *from(first: string): Generator<string> {
    for (let at = this.chunkOf(first); at < this.chunks.length; at += 1) {
      const chunk = this.chunks[at] ?? [];
      yield* chunk.slice(positionOf(chunk, first));
    }
  }

  private *before(end: string): Generator<string> {
    for (let at = this.chunkOf(end); at >= 0; at -= 1) {
      const chunk = this.chunks[at] ?? [];
      yield* chunk.slice(0, positionOf(chunk, end)).reverse();
    }
  }

  /** The last chunk that begins before the entry, or the first chunk. */
  private chunkOf(entry: string): number {
    const { chunks } = this;
    return Math.max(0, countWhile(chunks.length, (at) => (chunks[at]?.[0] ?? '') < entry) - 1);
  }
}

function positionOf(chunk: readonly string[], entry: string): number {
  return countWhile(chunk.length, (at) => (chunk[at] ?? '') < entry);
}

/** Binary search for the first position at which `holds` is false. */
export function countWhile(length: number, holds: (at: number) => boolean): number {
  let from = 0;
  let to = length;
  while (from < to) {
    const middle = (from + to) >> 1;
    if (holds(middle)) from = middle + 1;
    else to = middle;
  }
  return from;
}
