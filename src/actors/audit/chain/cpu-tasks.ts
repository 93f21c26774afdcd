/** Work that the audit chainer offloads to a CPU pool: signing and verifying signatures. */
import { parseKeyring } from '../../../audit-format/keyring.js';

export { firstBadSignature } from '../../../verify/signatures.js';

/** A batch of hashes (hexadecimal) to be signed by one key of a file. */
export interface SignBatch {
  /** The text of the key file: the pool's threads read no files. */
  readonly pem: string;
  readonly keyId: string;
  readonly hashes: readonly string[];
}

/** Of Ed25519. */
export const SIGNATURE_BYTES = 64;

/** Reading a key costs as much as signing a few hashes with it. */
let parsed: { pem: string; keyring: ReturnType<typeof parseKeyring> } | undefined;

/**
 * The signatures of all hashes behind each other, in their order: one array is handed over sooner
 * than many. Throws `CodedError` `signing_key_missing`.
 */
export function signHashes({ pem, keyId, hashes }: SignBatch): Uint8Array {
  if (parsed?.pem !== pem) parsed = { pem, keyring: parseKeyring(pem) };
  const key = parsed.keyring.select(keyId).current;
  const signatures = new Uint8Array(hashes.length * SIGNATURE_BYTES);
  for (const [at, hash] of hashes.entries()) {
    signatures.set(key.sign(Buffer.from(hash, 'hex')), at * SIGNATURE_BYTES);
  }
  return signatures;
}
