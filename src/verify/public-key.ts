/**
 * Validates public keys. Signatures under a small-order key can be forged, and libraries silently
 * accept such keys, as well as non-canonical encodings of others.
 */
import { PUBLIC_KEY_PATTERN } from '../audit-format/format.js';

/** The field of edwards25519 (RFC 8032 §5.1): an encoding has a y below it, then the sign of x. */
const FIELD_ORDER = 2n ** 255n - 19n;
const SIGN_BIT = 0x80;
/** The d of its equation, −x² + y² = 1 + d·x²·y². */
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
 * Whether a text (hexadecimal) may stand for a key: canonical, and not of small order. One that is
 * no point of the curve passes; no signature fits it.
 */
export function isPublicKey(text: string): boolean {
  if (!PUBLIC_KEY_PATTERN.test(text)) return false;
  const bytes = withoutSign(text);
  return !SMALL_ORDER.has(bytes.toString('hex')) && numberOf(bytes) < FIELD_ORDER;
}

/**
 * Whether a public key is a point of the curve, which the library does not tell: whether
 * (y² − 1) / (d·y² + 1), its x², is a square. It is one where their product is.
 */
export function isOnCurve(publicKey: string): boolean {
  const ySquared = numberOf(withoutSign(publicKey)) ** 2n;
  let factor = ((ySquared - 1n) * (CURVE_D * ySquared + 1n)) % FIELD_ORDER;
  // Euler's criterion: the power of (p − 1) / 2 is 1 for squares.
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
