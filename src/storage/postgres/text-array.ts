const TEXT_OID = 25;
/** The header: dimensions, null flag, element type, element count and lower bound. */
const ARRAY_HEAD_BYTES = 5 * 4;

/**
 * A `text[]` in binary form (`array_recv`), which pg uses for a buffer. It needs no escaping, which
 * matters because JSON is full of quotes.
 */
export function encodeTextArray(items: readonly string[]): Buffer {
  let size = ARRAY_HEAD_BYTES;
  for (const item of items) size += 4 + Buffer.byteLength(item);
  const bytes = Buffer.allocUnsafe(size);
  let at = 0;
  for (const word of [1, 0, TEXT_OID, items.length, 1]) at = bytes.writeInt32BE(word, at);
  for (const item of items) {
    const length = bytes.write(item, at + 4);
    at = bytes.writeInt32BE(length, at) + length;
  }
  return bytes;
}
