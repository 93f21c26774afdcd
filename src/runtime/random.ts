/**
 * Randomness and IDs, injected like the clock. Apart from key pair generation, Halos's Node code
 * uses the system's random source only through this file.
 */
import { randomBytes } from 'node:crypto';

/** A source of randomness. A seeded one makes a run reproducible. */
export interface Random {
  /** Returns random bytes, which in `systemRandom` are cryptographically secure. */
  bytes(count: number): Uint8Array;
  /** A number in [0, 1), for jitter and sampling; not for secrets. */
  fraction(): number;
}

/** Bytes for IDs are fetched in advance, because a system call for each would dominate its cost. */
const POOL_BYTES = 4_096;
/** Only values up to this size come from the pool. Longer ones are secrets, which are rare. */
const POOLED_BYTES_MAX = 16;
let pool: Buffer = Buffer.alloc(0);

export const systemRandom: Random = {
  bytes: (count) => (count <= POOLED_BYTES_MAX ? takeFromPool(count) : randomBytes(count)),
  fraction: () => Math.random(),
};

/** Returns a copy, so that the caller cannot reach the pool. No byte is used twice. */
function takeFromPool(count: number): Uint8Array {
  if (pool.length < count) pool = randomBytes(POOL_BYTES);
  const bytes = Uint8Array.prototype.slice.call(pool, 0, count);
  pool = pool.subarray(count);
  return bytes;
}

/**
 * A reproducible source for simulations and seeded tests (mulberry32): the same seed gives the same
 * run. Never for secrets.
 */
export function seededRandom(seed: number): Random {
  let state = seed >>> 0;
  const fraction = (): number => {
    state = (state + 0x6d2b79f5) >>> 0;
    let mixed = state;
    mixed = Math.imul(mixed ^ (mixed >>> 15), mixed | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 4294967296;
  };
  return {
    fraction,
    bytes: (count) => Uint8Array.from({ length: count }, () => Math.floor(fraction() * 256)),
  };
}

/** A UUID version 7 (RFC 9562 §5.7) in lower case: 48 bits of `wallMs`, then random bits. */
export function uuidV7(random: Random, wallMs: number): string {
  const bytes = Buffer.from(random.bytes(16));
  bytes.writeUIntBE(wallMs, 0, 6);
  bytes.writeUInt8(0x70 | (bytes.readUInt8(6) & 0x0f), 6);
  bytes.writeUInt8(0x80 | (bytes.readUInt8(8) & 0x3f), 8);
  const hex = bytes.toString('hex');
  const timeAndVersion = `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}`;
  return `${timeAndVersion}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}

export function uuidV7TimeMs(uuid: string): number {
  return Number.parseInt(uuid.slice(0, 8) + uuid.slice(9, 13), 16);
}
