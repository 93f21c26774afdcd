/**
 * Encrypts data that a replica gives to a browser or to storage and that only replicas may read:
 * AES-256-GCM with a key that every replica derives from the signing key.
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import type { Random } from '#runtime/random.js';

/** The HKDF label from which the key is derived. */
export const SIGN_IN_KEY_LABEL = 'halos/sign-in/v1';

const CIPHER = 'aes-256-gcm';
/** Random nonces of this size are safe for 2^32 messages per key (NIST SP 800-38D §8.3). */
const NONCE_BYTES = 12;
const TAG_BYTES = 16;

/** Encrypts with the first key and decrypts with any, so that keys can be rotated. */
export class Seal {
  constructor(
    private readonly keys: readonly Uint8Array[],
    private readonly random: Random,
  ) {
    if (keys.length === 0) throw new Error('no encryption key is available');
  }

  /** Returns base64url. `purpose` is authenticated, and `open` must be given the same one. */
  seal(purpose: string, value: unknown): string {
    const nonce = this.random.bytes(NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, this.keys[0] ?? '', nonce).setAAD(Buffer.from(purpose));
    const sealed = Buffer.concat([cipher.update(JSON.stringify(value), 'utf8'), cipher.final()]);
    return Buffer.concat([nonce, sealed, cipher.getAuthTag()]).toString('base64url');
  }

  /**
   * Returns undefined if decryption fails. Requires canonical base64url, so that each sealed value
   * has exactly one digest.
   */
  open(purpose: string, text: string): unknown {
    const bytes = Buffer.from(text, 'base64url');
    const isWhole = bytes.length > NONCE_BYTES + TAG_BYTES;
    if (!isWhole || bytes.toString('base64url') !== text) return undefined;
    for (const key of this.keys) {
      const opened = openWith(key, purpose, bytes);
      if (opened !== undefined) return JSON.parse(opened);
    }
    return undefined;
  }
}

function openWith(key: Uint8Array, purpose: string, bytes: Buffer): string | undefined {
  const decipher = createDecipheriv(CIPHER, key, bytes.subarray(0, NONCE_BYTES), {
    authTagLength: TAG_BYTES,
  });
  decipher.setAAD(Buffer.from(purpose)).setAuthTag(bytes.subarray(-TAG_BYTES));
  const sealed = bytes.subarray(NONCE_BYTES, -TAG_BYTES);
  try {
    return Buffer.concat([decipher.update(sealed), decipher.final()]).toString('utf8');
  } catch {
    return undefined;
  }
}
