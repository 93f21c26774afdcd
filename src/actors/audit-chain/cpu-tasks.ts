/**
 * Signs audit records and verifies their signatures. These functions run on a pool of worker
 * threads, so that they do not block the actors.
 */
import { parseKeyring } from '#audit/format/keyring.js';

export { firstBadSignature } from '#audit/verifier/signatures.js';

export interface SignBatch {
  /** The key file's content, because pool threads read no files. */
  readonly pem: string;
  readonly keyId: string;
  readonly hashes: readonly string[];
}

export const SIGNATURE_BYTES = 64;

/** The last parsed key file, because parsing a key costs as much as several signatures. */
let parsed: { pem: string; keyring: ReturnType<typeof parseKeyring> } | undefined;

/**
 * Returns the signatures concatenated in order, because one array crosses threads faster than many.
 * Throws `CodedError` `signing_key_missing`.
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
