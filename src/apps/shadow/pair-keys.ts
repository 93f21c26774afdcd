/**
 * Pair encryption: AES-256-GCM with the pair ID as additional data, so that one pair cannot be
 * substituted for another. A key's ID is derived from the key. The first key in the file encrypts,
 * and all keys decrypt.
 */
import { hash } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import { decrypt, encrypt } from '#runtime/aes-gcm.js';
import { CodedError } from '#runtime/failure.js';
import type { Random } from '#runtime/random.js';
import { parseTokens } from '#runtime/text/secret-lines.js';

const KEY_BYTES = 32;
const KEY_ID_LENGTH = 8;

export interface PairKey {
  readonly id: string;
  readonly key: Uint8Array;
}

/** A pair's stored text: encrypted, or plain if there is no key. */
export type Sealed =
  | { readonly v: 1; readonly keyId: string; readonly sealed: string }
  | { readonly v: 1; readonly plain: string };

/**
 * Parses one 32-byte base64 or hex key per line, optionally preceded by a name. The first key
 * encrypts. Throws `TextError` for malformed text, and `RangeError` for an invalid key.
 */
export function parsePairKeys(text: string): PairKey[] {
  const keys = [...parseTokens(text)].map(({ line, token }) => {
    const key = Buffer.from(token, /^[0-9a-f]{64}$/i.test(token) ? 'hex' : 'base64');
    if (key.length !== KEY_BYTES) throw new RangeError(`line ${line} is not a 32-byte key`);
    return { id: hash('sha256', key, 'hex').slice(0, KEY_ID_LENGTH), key: new Uint8Array(key) };
  });
  if (keys.length === 0) throw new RangeError('it contains no key');
  return keys;
}

/** Throws `CodedError` `pair_key_invalid`, which never quotes the file. */
export async function readPairKeys(path: string): Promise<PairKey[]> {
  try {
    return parsePairKeys(await readText(path));
  } catch (error) {
    const advice = 'generate one with: openssl rand -base64 32';
    const message = `${path} cannot be used (${whyUnreadable(error)}): ${advice}`;
    throw new CodedError('pair_key_invalid', message);
  }
}

export function seal(key: PairKey | undefined, id: string, text: string, random: Random): Sealed {
  if (key === undefined) return { v: 1, plain: text };
  const { nonce, ciphertext, tag } = encrypt(key.key, gzipSync(text), random, id);
  const sealed = [nonce, ciphertext, tag].map((part) => part.toString('base64url')).join('.');
  return { v: 1, keyId: key.id, sealed };
}

/** Decrypts a pair. Throws `pair_key_missing`, or `pair_not_authentic` if it was modified. */
export function unseal(keys: readonly PairKey[], id: string, pair: Sealed): string {
  if ('plain' in pair) return pair.plain;
  const key = keys.find((one) => one.id === pair.keyId);
  if (key === undefined) {
    throw new CodedError(
      'pair_key_missing',
      `no key with ID ${pair.keyId} is available: specify a --pair-key-file that contains it`,
    );
  }
  const parts = pair.sealed.split('.').map((part) => Buffer.from(part, 'base64url'));
  const [nonce = Buffer.alloc(0), ciphertext = Buffer.alloc(0), tag = Buffer.alloc(0)] = parts;
  try {
    return gunzipSync(decrypt(key.key, { nonce, ciphertext, tag }, id)).toString();
  } catch (cause) {
    const message = `pair ${id} does not match what was encrypted under that ID`;
    throw new CodedError('pair_not_authentic', message, { cause });
  }
}
