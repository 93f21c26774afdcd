/** Reads the secret with which Halos authenticates to the identity provider. */
import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import { CodedError } from '#runtime/failure.js';

/** Quotes would become part of the secret, and the provider would reject it. */
const QUOTED = /^(["'`]).*\1$/;

/**
 * Reads the file's single line, with any line ending. `#` does not start a comment, because a
 * secret may contain it. Throws `CodedError` `client_secret_unreadable`, which never includes the
 * content.
 */
export async function readClientSecret(path: string): Promise<string> {
  const text = await readText(path).catch((error: unknown) => {
    throw unreadable(path, `cannot be read (${whyUnreadable(error)})`);
  });
  const [secret, ...others] = text
    .split('\n')
    .map((line) => line.trim())
    .filter((line) => line !== '');
  if (secret === undefined) throw unreadable(path, 'is empty');
  if (others.length > 0) throw unreadable(path, 'has more than one line');
  if (QUOTED.test(secret)) throw unreadable(path, 'has quotes around the secret: remove them');
  return secret;
}

function unreadable(path: string, why: string): CodedError {
  const message = `The client secret in ${path} ${why} (--oidc-client-secret-file).`;
  return new CodedError('client_secret_unreadable', message);
}
