/**
 * Pair encryption: AES-256-GCM with the pair ID as additional data, so that one pair cannot be
 * substituted for another. A key's ID is derived from the key. The first key in the file encrypts,
 * and all keys decrypt.
 */
import { createCipheriv, createDecipheriv, hash } from 'node:crypto';
import { gunzipSync, gzipSync } from 'node:zlib';
import { readText, whyUnreadable } from '../command-line/private-file.js';
import { CodedError } from '../runtime/failure.js';
import type { Random } from '../runtime/random.js';
import { parseTokens } from '../runtime/text/secret-lines.js';

const CIPHER = 'aes-256-gcm';
const KEY_BYTES = 32;
/** As NIST SP 800-38D wants it; random, which is sound for four thousand million pairs of a key. */
const NONCE_BYTES = 12;
/** All of it: a shorter tag is easier to guess, and Node would take one of 4. */
const TAG_BYTES = 16;
const KEY_ID_LENGTH = 8;

/** A key, and what it is known by. */
export interface PairKey {
  readonly id: string;
  readonly key: Uint8Array;
}

/** What is stored of a pair's text: sealed, or as it is where there is no key. */
export type Sealed =
  | { readonly v: 1; readonly keyId: string; readonly sealed: string }
  | { readonly v: 1; readonly plain: string };

/**
 * Keys from text: a line each, 32 bytes in base64 or hex, the one that seals first; a name may
 * stand before it. Throws `TextError` at a slip and `RangeError` for what is no key.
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

/** Throws `CodedError` `pair_key_invalid`, which repeats nothing of the file. */
export async function readPairKeys(path: string): Promise<PairKey[]> {
  try {
    return parsePairKeys(await readText(path));
  } catch (error) {
    const advice = 'generate one with: openssl rand -base64 32';
    const message = `${path} cannot be used (${whyUnreadable(error)}): ${advice}`;
    throw new CodedError('pair_key_invalid', message);
  }
}

/** Without a key the text stays readable. */
export function seal(key: PairKey | undefined, id: string, text: string, random: Random): Sealed {
  if (key === undefined) return { v: 1, plain: text };
  const nonce = random.bytes(NONCE_BYTES);
  const cipher = createCipheriv(CIPHER, key.key, nonce, { authTagLength: TAG_BYTES });
  cipher.setAAD(Buffer.from(id));
  const hidden = Buffer.concat([cipher.update(gzipSync(text)), cipher.final()]);
  const parts = [nonce, hidden, cipher.getAuthTag()];
  const sealed = parts.map((part) => Buffer.from(part).toString('base64url')).join('.');
  return { v: 1, keyId: key.id, sealed };
}

/** Throws `CodedError` `pair_key_missing`, and `pair_not_authentic` for what was changed. */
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
  const [nonce = Buffer.alloc(0), hidden = Buffer.alloc(0), tag = Buffer.alloc(0)] = parts;
  try {
    const decipher = createDecipheriv(CIPHER, key.key, nonce, { authTagLength: TAG_BYTES });
    decipher.setAAD(Buffer.from(id));
    decipher.setAuthTag(tag);
    return gunzipSync(Buffer.concat([decipher.update(hidden), decipher.final()])).toString();
  } catch (cause) {
    const message = `pair ${id} does not match what was encrypted under that ID`;
    throw new CodedError('pair_not_authentic', message, { cause });
  }
}
