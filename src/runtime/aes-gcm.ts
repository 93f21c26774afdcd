/**
 * Encrypts and decrypts with AES-256-GCM. Callers choose how to store the nonce, the ciphertext and
 * the tag.
 */
import { createCipheriv, createDecipheriv } from 'node:crypto';
import type { Random } from './random.js';

const CIPHER = 'aes-256-gcm';
/** Random nonces of this size are safe for 2^32 messages per key (NIST SP 800-38D §8.3). */
export const NONCE_BYTES = 12;
/** The full length is enforced: Node would accept a 4-byte tag, which is easier to forge. */
export const TAG_BYTES = 16;

export interface Encrypted {
  readonly nonce: Buffer;
  readonly ciphertext: Buffer;
  readonly tag: Buffer;
}

/**
 * Encrypts under a new nonce. `context` is authenticated but not stored, so `decrypt` must be given
 * the same one.
 */
export function encrypt(
  key: Uint8Array,
  plaintext: Uint8Array | string,
  random: Random,
  context = '',
): Encrypted {
  const nonce = Buffer.from(random.bytes(NONCE_BYTES));
  const cipher = createCipheriv(CIPHER, key, nonce).setAAD(Buffer.from(context));
  const ciphertext = Buffer.concat([cipher.update(plaintext), cipher.final()]);
  return { nonce, ciphertext, tag: cipher.getAuthTag() };
}

/** Returns the plaintext. Throws if the key or the context differs, or if a part was changed. */
export function decrypt(key: Uint8Array, encrypted: Encrypted, context = ''): Buffer {
  const decipher = createDecipheriv(CIPHER, key, encrypted.nonce, { authTagLength: TAG_BYTES });
  decipher.setAAD(Buffer.from(context)).setAuthTag(encrypted.tag);
  return Buffer.concat([decipher.update(encrypted.ciphertext), decipher.final()]);
}
