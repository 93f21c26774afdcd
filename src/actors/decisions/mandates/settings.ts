/** `mandates.yaml`: the public keys with which users sign mandates. */
import { array, object } from 'superstruct';
import { isPublicKey } from '#audit/verifier/public-key.js';
import { base64urlBytes } from '#http/schema/schema.js';
import type { SettingsFile } from '#policy/files/settings-file.js';
import { canonicalUser } from '#policy/request/user-name.js';
import { name } from '#runtime/yaml/yaml-values.js';

/** Canonical user names by public key. */
export type Signers = ReadonlyMap<string, string>;

export const signerKey = base64urlBytes(32, 'An Ed25519 public key in base64url.');

const file = object({ signers: array(object({ user: name, key: name })) });

/** A user may have several keys; a key has one user. */
export const mandatesFile: SettingsFile<Signers> = {
  name: 'mandates.yaml',
  onlyGrants: true,
  absent: new Map(),
  read: (yaml) => {
    const settings = yaml.read(file);
    if (settings === undefined) return undefined;
    const signers = new Map<string, string>();
    for (const [index, { user, key }] of settings.signers.entries()) {
      const fault = signers.has(key) ? 'is listed twice' : faultOf(key);
      if (fault) yaml.atPath(['signers', index, 'key'], `signers.${index}.key: ${fault}`);
      signers.set(key, canonicalUser(user));
    }
    return signers;
  },
  users: (signers) => signers.values(),
};

function faultOf(key: string): string | undefined {
  const isKey: boolean = signerKey.is(key);
  if (isKey && isPublicKey(Buffer.from(key, 'base64url').toString('hex'))) return undefined;
  return 'must be an Ed25519 public key in base64url, as `halo mandate keygen` prints it';
}
