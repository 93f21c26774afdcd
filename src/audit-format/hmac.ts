/**
 * HMAC-SHA256 (RFC 2104) of many short strings under one key. `createHmac` creates a stream for
 * each, which takes twice as long as the two hashes and adds garbage collection work.
 */
import { createHmac, hash } from 'node:crypto';

/** Of one key: the HMAC of a text in UTF-8, in hexadecimal. */
export type Hmac = (text: string) => string;

/** What SHA-256 works on at a time; a longer key would be hashed first, and none here is longer. */
const BLOCK_BYTES = 64;
const HASH_BYTES = 32;
/** Most events take a few hundred bytes; for longer texts the stream is no longer what costs. */
const SHORT_BYTES = 4_096;
/** Of UTF-8, for a unit of UTF-16. */
const UNIT_BYTES_MAX = 3;

/** Throws a `RangeError` for a secret of more than 64 bytes. */
export function hmacSha256(secret: Uint8Array): Hmac {
  if (secret.length > BLOCK_BYTES)
    throw new RangeError('The secret is longer than one hash block.');
  const inner = padded(secret, 0x36, SHORT_BYTES);
  const outer = padded(secret, 0x5c, HASH_BYTES);
  return (text) => {
    if (text.length * UNIT_BYTES_MAX > SHORT_BYTES) {
      return createHmac('sha256', secret).update(text).digest('hex');
    }
    const end = BLOCK_BYTES + inner.write(text, BLOCK_BYTES);
    outer.write(hash('sha256', inner.subarray(0, end), 'hex'), BLOCK_BYTES, 'hex');
    return hash('sha256', outer, 'hex');
  };
}

/** The key as a whole block under a pad, and room behind it for what is hashed with it. */
function padded(secret: Uint8Array, pad: number, roomBytes: number): Buffer {
  const block = Buffer.alloc(BLOCK_BYTES + roomBytes, pad);
  for (const [at, byte] of secret.entries()) block[at] = byte ^ pad;
  return block;
}
