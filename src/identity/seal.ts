/**
 * Encrypts data that a replica gives to a browser or to storage and that only replicas may read:
 * AES-256-GCM with a key that every replica derives from the signing key.
 */
import { decrypt, encrypt, NONCE_BYTES, TAG_BYTES } from '#runtime/aes-gcm.js';
import { fromJson } from '#runtime/json.js';
import type { Random } from '#runtime/random.js';

/** The HKDF label from which the key is derived. */
export const SIGN_IN_KEY_LABEL = 'halos/sign-in/v1';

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
    const key = this.keys[0] as Uint8Array;
    const { nonce, ciphertext, tag } = encrypt(key, JSON.stringify(value), this.random, purpose);
    return Buffer.concat([nonce, ciphertext, tag]).toString('base64url');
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
      if (opened !== undefined) return fromJson(opened);
    }
    return undefined;
  }
}

function openWith(key: Uint8Array, purpose: string, bytes: Buffer): string | undefined {
  const nonce = bytes.subarray(0, NONCE_BYTES);
  const ciphertext = bytes.subarray(NONCE_BYTES, -TAG_BYTES);
  try {
    return decrypt(key, { nonce, ciphertext, tag: bytes.subarray(-TAG_BYTES) }, purpose).toString();
  } catch {
    return undefined;
  }
}
