import type { Keyring } from '#audit/format/keyring.js';
import { readClientSecret } from './client-secret.js';
import type { SignInOptions } from './options.js';
import { SIGN_IN_KEY_LABEL } from './seal.js';
import type { SignInSettings } from './sign-in.js';

/**
 * `url` is the listen address. Throws `CodedError` `client_secret_unreadable`, so that a bad secret
 * file fails at startup instead of at the first sign-in.
 */
export async function signInSettings(
  options: SignInOptions,
  url: string,
  { current, keys }: Keyring,
): Promise<SignInSettings> {
  if (options.provider !== null) await readClientSecret(options.provider.clientSecretFile);
  const all = [current, ...keys.filter((key) => key !== current)];
  return {
    ...options,
    origin: options.publicUrl ?? url,
    keys: all.map((key) => key.derive(SIGN_IN_KEY_LABEL)),
  };
}
