/** Counts the characters beyond ASCII in UTF-8, four bytes at a time. */
import { isAscii } from 'node:buffer';

/** Blocks of ASCII, such as images, are skipped natively. */
const BLOCK_BYTES = 16_384;
const WORD_BYTES = 4;
const TOP_BITS = 0x80808080;

export interface WideCharacters {
  count: number;
  bytes: number;
}

export function wideCharacters(text: Buffer): WideCharacters {
  const found = { count: 0, bytes: 0 };
  for (let start = 0; start < text.length; start += BLOCK_BYTES) {
    const block = text.subarray(start, start + BLOCK_BYTES);
    if (!isAscii(block)) addBlock(found, block);
  }
  return found;
}

function addBlock(found: WideCharacters, block: Buffer): void {
  const { length } = block;
  const view = new DataView(block.buffer, block.byteOffset, length);
  let at = 0;
  for (; at + WORD_BYTES <= length; at += WORD_BYTES) addWord(found, view.getInt32(at, true));
  for (; at < length; at += 1) addWord(found, view.getUint8(at));
}

/** Every byte of such a character has its top bit set, and the first one also the next bit. */
function addWord(found: WideCharacters, word: number): void {
  const wide = word & TOP_BITS;
  if (wide === 0) return;
  found.bytes += countTopBits(wide);
  found.count += countTopBits(wide & (word << 1));
}

/** The multiplication sums the four bytes into the highest. */
function countTopBits(topBits: number): number {
  return Math.imul(topBits >>> 7, 0x01010101) >>> 24;
}
