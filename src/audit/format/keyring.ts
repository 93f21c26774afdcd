/**
 * Parses a process's signing keys from PEM text. Pure: the caller reads the file. Several keys are
 * held during a rotation; any of them verifies, and the audit log identifies the current one.
 */
import {
  createPrivateKey,
  createPublicKey,
  hash,
  hkdfSync,
  type KeyObject,
  sign,
  verify,
} from 'node:crypto';
import { CodedError } from '#runtime/failure.js';
import { withoutComments } from '#runtime/text/secret-lines.js';
import { KEY_ID_CHARACTERS } from './format.js';

export interface SigningKey {
  /** A prefix of the public key's hash, which identifies the key in records and MACs. */
  readonly id: string;
  /** The raw 32 bytes. */
  readonly publicKey: Uint8Array;
  /** Ed25519 (RFC 8032) over `message`: 64 bytes. */
  sign(message: Uint8Array): Uint8Array;
  verify(message: Uint8Array, signature: Uint8Array): boolean;
  /**
   * A 32-byte secret for one purpose: HKDF-SHA256 (RFC 5869) of the key's seed, without salt, with
   * `label` as its info. It is the same on every replica that holds the key.
   */
  derive(label: string): Uint8Array;
}

export interface Keyring {
  /** The file's first key, unless another was chosen with `select`. */
  readonly current: SigningKey;
  /** In file order. */
  readonly keys: readonly SigningKey[];
  find(id: string): SigningKey | undefined;
  /** The same keys with another current one. Throws `CodedError` `signing_key_missing`. */
  select(id: string): Keyring;
  /** Derives a secret from the current key, and returns the key ID to store with its use. */
  derive(label: string): { readonly keyId: string; readonly secret: Uint8Array };
}

const DERIVED_BYTES = 32;
/** A rotation needs two keys. Many more is a mistake, and a verification may try them all. */
export const KEYS_MAX = 8;

const PEM_BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----[^-]*-----END \1-----/g;

/**
 * Parses unencrypted PKCS 8 Ed25519 keys. Throws `signing_key_invalid`, whose message identifies
 * the block but never quotes it.
 */
export function parseKeyring(pem: string): Keyring {
  const text = withoutComments(pem);
  const blocks = [...text.matchAll(PEM_BLOCK)].map(([block]) => block);
  const rest = text.replaceAll(PEM_BLOCK, '');
  if (blocks.length === 0) throw invalid('it contains no PEM block');
  if (rest.includes('-----')) throw invalid('it contains a truncated PEM block');
  if (blocks.length > KEYS_MAX) throw invalid(`it has more than ${KEYS_MAX} keys`);
  const keys = blocks.map((block, index) => readKey(block, index + 1));
  const ids = new Set(keys.map((key) => key.id));
  if (ids.size !== keys.length) throw invalid('it contains a duplicate key');
  return keyringOf(keys, keys[0] ?? readKey(pem, 1));
}

/** Each key's PEM block by its ID, in file order. Throws as `parseKeyring` does. */
export function pemBlocks(pem: string): Map<string, string> {
  const blocks = withoutComments(pem).match(PEM_BLOCK) ?? [];
  return new Map(parseKeyring(pem).keys.map(({ id }, at) => [id, `${blocks[at]}\n`]));
}

/** Exports a new key as PEM. The caller supplies the generator, and thus the randomness. */
export function signingKeyPem(generate: () => { readonly privateKey: KeyObject }): string {
  return generate().privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
}

function keyringOf(keys: readonly SigningKey[], current: SigningKey): Keyring {
  const find = (id: string): SigningKey | undefined => keys.find((key) => key.id === id);
  return {
    current,
    keys,
    find,
    select: (id) => {
      const key = find(id);
      if (key !== undefined) return keyringOf(keys, key);
      throw new CodedError('signing_key_missing', `the signing key ${id} is not in the file`);
    },
    derive: (label) => ({ keyId: current.id, secret: current.derive(label) }),
  };
}

function readKey(block: string, position: number): SigningKey {
  let privateKey: KeyObject;
  try {
    privateKey = createPrivateKey(block);
  } catch {
    // The library's message can quote the key, so it is not kept as the cause.
    throw invalid(`block ${position} is not an unencrypted PKCS 8 private key`);
  }
  if (privateKey.asymmetricKeyType !== 'ed25519') {
    throw invalid(`block ${position} is not an Ed25519 key`);
  }
  const { d: seed = '', x = '' } = privateKey.export({ format: 'jwk' });
  const publicKey = Buffer.from(x, 'base64url');
  const publicObject = createPublicKey(privateKey);
  const secret = Buffer.from(seed, 'base64url');
  return {
    id: hash('sha256', publicKey, 'hex').slice(0, KEY_ID_CHARACTERS),
    publicKey,
    sign: (message) => sign(null, message, privateKey),
    verify: (message, signature) => verify(null, message, publicObject, signature),
    derive: (label) => new Uint8Array(hkdfSync('sha256', secret, '', label, DERIVED_BYTES)),
  };
}

function invalid(why: string): CodedError {
  return new CodedError('signing_key_invalid', `the signing key file cannot be used: ${why}`);
}
