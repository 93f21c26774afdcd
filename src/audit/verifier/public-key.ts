/**
 * Validates public keys. Signatures under a small-order key can be forged, and libraries silently
 * accept such keys, as well as non-canonical encodings of others.
 */
import { PUBLIC_KEY_PATTERN } from '../format/format.js';

/**
 * The field order of edwards25519 (RFC 8032 §5.1). A key encodes the sign of x, and a y that is
 * less than this.
 */
const FIELD_ORDER = 2n ** 255n - 19n;
const SIGN_BIT = 0x80;
/** The d in the curve equation −x² + y² = 1 + d·x²·y². */
const CURVE_D = 37095705934669439343138083508754565189542113879843219016388785533085940283555n;

/** The encodings of the eight points whose order divides the cofactor, without the sign of x. */
const SMALL_ORDER: ReadonlySet<string> = new Set([
  '0000000000000000000000000000000000000000000000000000000000000000',
  '0100000000000000000000000000000000000000000000000000000000000000',
  '26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05',
  'c7176a703d4dd84fba3c0b760d10670f2a2053fa2c39ccc64ec7fd7792ac037a',
  'ecffffffffffffffffffffffffffffffffffffffffffffffffffffffffffff7f',
]);

/**
 * Whether hex text is a canonical encoding that is not of small order. A point that is not on the
 * curve passes, but no signature verifies under it.
 */
export function isPublicKey(text: string): boolean {
  if (!PUBLIC_KEY_PATTERN.test(text)) return false;
  const bytes = withoutSign(text);
  return !SMALL_ORDER.has(bytes.toString('hex')) && numberOf(bytes) < FIELD_ORDER;
}

/**
 * Node does not check this. A key is on the curve if x² = (y² − 1) / (d·y² + 1) is a square, which
 * holds exactly when the product of numerator and denominator is a square.
 */
export function isOnCurve(publicKey: string): boolean {
  const ySquared = numberOf(withoutSign(publicKey)) ** 2n;
  let factor = ((ySquared - 1n) * (CURVE_D * ySquared + 1n)) % FIELD_ORDER;
  // Euler's criterion: a square raised to (p − 1) / 2 is 1.
  let power = 1n;
  for (let exponent = (FIELD_ORDER - 1n) / 2n; exponent > 0n; exponent >>= 1n) {
    if ((exponent & 1n) === 1n) power = (power * factor) % FIELD_ORDER;
    factor = factor ** 2n % FIELD_ORDER;
  }
  return power === 1n;
}

function withoutSign(publicKey: string): Buffer {
  const bytes = Buffer.from(publicKey, 'hex');
  bytes.writeUInt8(bytes.readUInt8(bytes.length - 1) & ~SIGN_BIT, bytes.length - 1);
  return bytes;
}

/** Little endian. */
function numberOf(bytes: Buffer): bigint {
  return BigInt(`0x${Buffer.from(bytes).reverse().toString('hex')}`);
}
