import { generateKeyPairSync } from 'node:crypto';
import { type Keyring, parseKeyring, signingKeyPem } from '#audit/format/keyring.js';
import { hasCode, readOrCreatePrivateFile, readText } from '#command-line/files/private-file.js';
import { CodedError } from '#runtime/failure.js';
import type { Random } from '#runtime/random.js';
import { TextError } from '#runtime/text/decode-text.js';

/**
 * Reads the audit log's signing keys. Generates a key if the file is missing, unless `whyNoNewKey`
 * is given. Throws `CodedError` `signing_key_invalid` or `signing_key_missing`.
 */
export async function openSigningKeyFile(
  path: string,
  whyNoNewKey: string | undefined,
  random: Random,
): Promise<{ readonly keyring: Keyring; readonly pem: string }> {
  const makePem = (): string => signingKeyPem(() => generateKeyPairSync('ed25519'));
  try {
    const pem =
      whyNoNewKey === undefined
        ? await readOrCreatePrivateFile(path, makePem, random)
        : await readText(path);
    return { keyring: parseKeyring(pem), pem };
  } catch (error) {
    if (error instanceof TextError) {
      throw new CodedError('signing_key_invalid', `${path} cannot be used: ${error.message}`);
    }
    if (whyNoNewKey === undefined || !hasCode(error, 'ENOENT')) throw error;
    throw new CodedError('signing_key_missing', `no signing key found at ${path}: ${whyNoNewKey}`);
  }
}
