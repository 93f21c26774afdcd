/** The Ed25519 key files with which users sign mandates and release pointers. */
import {
  createPrivateKey,
  createPublicKey,
  generateKeyPairSync,
  type KeyObject,
} from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { signingKeyPem } from '#audit/format/keyring.js';
import { systemRandom } from '#runtime/random.js';
import { parsePath } from '../options/option-values.js';
import { type CommandSpec, Offline } from '../program/command.js';
import { UsageError } from '../program/exit-codes.js';
import { readOrCreatePrivateFile, readText, whyUnreadable } from './private-file.js';

export async function readPrivateKey(path: string): Promise<KeyObject> {
  const pem = await readText(path).catch((error: unknown) => {
    throw new UsageError(`cannot read ${path} (${whyUnreadable(error)})`);
  });
  try {
    const key = createPrivateKey(pem);
    if (key.asymmetricKeyType === 'ed25519') return key;
  } catch {
    // Ignored, because the library's message can quote the key file.
  }
  throw new UsageError(`${path} is not an unencrypted Ed25519 private key in PKCS 8 PEM format`);
}

/** Returns the public key in base64url, as policy files list it. */
export function publicKeyOf(privateKey: KeyObject): string {
  return createPublicKey(privateKey).export({ format: 'jwk' }).x ?? '';
}

/** Writes with the default mode, because signed content is public and a web server must read it. */
export async function writeSignedFile(path: string, text: string): Promise<void> {
  await writeFile(path, text).catch((error: unknown) => {
    throw new Error(`cannot write ${path} (${whyUnreadable(error)})`);
  });
}

/** Declares a `keygen` command. `where` names the file and field that must list the public key. */
export function keygenCommand(where: string): CommandSpec {
  return {
    usage: 'keygen <file>',
    description: 'Create a signing key, unless the file exists, and print its public key',
    prepare: ({ words: [file = ''] }) =>
      new Offline(async (output) => {
        const path = parsePath('<file>', file);
        const pem = signingKeyPem(() => generateKeyPairSync('ed25519'));
        const created = (await readOrCreatePrivateFile(path, () => pem, systemRandom)) === pem;
        const key = publicKeyOf(await readPrivateKey(path));
        if (!created) output.err(`halo: ${file} already exists and was not changed\n`);
        output.err(`halo: add this public key to ${where}\n`);
        return { value: { key, created }, text: `${key}\n` };
      }),
  };
}
