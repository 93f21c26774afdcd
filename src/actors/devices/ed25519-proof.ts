/**
 * The proof that an enrolling client holds its device key: a signature over the enrollment token. A
 * retry with the same key is then known to come from the same device.
 */
import { createPublicKey, verify } from 'node:crypto';

const PREFIX = 'halo-enroll-v1\n';

export function enrollmentProofMessage(token: string): string {
  return PREFIX + token;
}

/**
 * Verifies `signature` (64 bytes, base64url) over the UTF-8 of `message` with `publicKey` (32 raw
 * bytes, base64url). Never throws: malformed input returns false.
 */
export function verifyEd25519(publicKey: string, message: string, signature: string): boolean {
  try {
    const key = createPublicKey({
      key: { kty: 'OKP', crv: 'Ed25519', x: publicKey },
      format: 'jwk',
    });
    return verify(null, Buffer.from(message, 'utf8'), key, Buffer.from(signature, 'base64url'));
  } catch {
    return false;
  }
}
