/**
 * Prefix search over a map whose keys are never deleted. The index is built on first use and
 * catches up on each search, so writes and replays pay nothing for it.
 */
import type { Clock } from '../time/clock.js';

/** One page of the entries that begin with `prefix`, in code unit order. */
export interface PrefixPage {
  readonly prefix: string;
  /** The last entry of the previous page; '' for the first page. */
  readonly after: string;
  readonly limit: number;
}

/** Short enough that an insertion moves little memory. */
const CHUNK_MAX = 512;
/** A few milliseconds of indexing, after which the event loop serves other requests. */
const KEYS_PER_TURN = 2_000;

export class KeyIndex {
  /** Each chunk is sorted and nonempty, and the chunks are in order. */
  private readonly chunks: string[][] = [];
  /** Advanced only while keys remain: an exhausted iterator would miss later keys. */
  private keys: Iterator<string> | undefined;
  private indexed = 0;

  /** `entryOf` returns the text under which a key is found. It must be unique and constant. */
  constructor(
    private readonly source: { readonly size: number; keys(): Iterator<string> },
    private readonly entryOf: (key: string) => string = (key) => key,
  ) {}

  async find(
    { prefix, after, limit }: PrefixPage,
    clock: Pick<Clock, 'afterTurn'>,
    accepts: (entry: string) => boolean = () => true,
  ): Promise<string[]> {
    while (this.indexMore()) await new Promise<void>((resolve) => clock.afterTurn(resolve));
    const found: string[] = [];
    for (const entry of this.from(after > prefix ? after : prefix)) {
      if (found.length === limit || !entry.startsWith(prefix)) break;
      if (entry !== after && accepts(entry)) found.push(entry);
    }
    return found;
  }

  /** Returns whether keys remain. */
  private indexMore(): boolean {
    this.keys ??= this.source.keys();
    const end = Math.min(this.source.size, this.indexed + KEYS_PER_TURN);
    for (; this.indexed < end; this.indexed += 1) this.add(this.entryOf(this.keys.next().value));
    return this.indexed < this.source.size;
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
