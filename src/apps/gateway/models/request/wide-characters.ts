/**
 * Counts the characters beyond ASCII in UTF-8 text, and their bytes, for the estimate of a
 * request's tokens. It tests four bytes at a time, for speed.
 */
import { isAscii } from 'node:buffer';

/** Blocks of ASCII, such as images, are skipped natively. */
const BLOCK_BYTES = 16_384;
const WORD_BYTES = 4;
/** The top bit of each byte, as a signed integer, so that no use converts it from a float. */
const TOP_BITS = 0x80808080 | 0;

export interface WideCharacters {
  count: number;
  bytes: number;
}

/** A copy of the current block, because a body need not begin at a word's boundary. */
const words = new Int32Array(BLOCK_BYTES / WORD_BYTES);
const copy = new Uint8Array(words.buffer);

export function wideCharacters(text: Buffer): WideCharacters {
  const found = { count: 0, bytes: 0 };
  for (let start = 0; start < text.length; start += BLOCK_BYTES) {
    const block = text.subarray(start, start + BLOCK_BYTES);
    if (isAscii(block)) continue;
    copy.fill(0, block.length).set(block);
    addWords(found, Math.ceil(block.length / WORD_BYTES));
  }
  return found;
}

/**
 * Counts the wide characters in `words`. Every byte of one has its top bit set, and its first byte
 * also the next bit.
 */
function addWords(found: WideCharacters, count: number): void {
  for (let at = 0; at < count; at += 1) {
    const word = words[at] as number;
    const wide = word & TOP_BITS;
    if (wide === 0) continue;
    found.bytes += countTopBits(wide);
    found.count += countTopBits(wide & (word << 1));
  }
}

/** Counts the set top bits of four bytes. The multiplication sums the bytes into the highest. */
function countTopBits(topBits: number): number {
  return Math.imul(topBits >>> 7, 0x01010101) >>> 24;
}
