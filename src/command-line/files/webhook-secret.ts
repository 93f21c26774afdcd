import { CodedError } from '#runtime/failure.js';
import { onlySecret } from '#runtime/text/secret-lines.js';
import { hasCode, readText, whyUnreadable } from './private-file.js';

/** The same minimum as for an admin token, so that the secret cannot be guessed. */
const SECRET_LENGTH_MIN = 32;
const VISIBLE_ASCII = /^[\x21-\x7e]+$/;

/**
 * Reads the secret with which webhooks are signed. Throws `CodedError` `webhook_secret_invalid`,
 * whose message is meant to follow the file name, and never quotes the content.
 */
export async function readWebhookSecret(file: string): Promise<string> {
  const secret = await readText(file)
    .then(onlySecret)
    .catch((error: unknown) => {
      const isMissing = hasCode(error, 'ENOENT');
      throw invalid(isMissing ? 'does not exist' : `cannot be read (${whyUnreadable(error)})`);
    });
  if (secret.length >= SECRET_LENGTH_MIN && VISIBLE_ASCII.test(secret)) return secret;
  throw invalid(`must be ${SECRET_LENGTH_MIN} or more visible ASCII characters and nothing else`);
}

function invalid(why: string): CodedError {
  return new CodedError('webhook_secret_invalid', why);
}
