/**
 * Warns about configured headers of a provider or MCP server that look like a credential, which
 * would not be masked in responses, or that erase the client's beta flags.
 */
import { SECRET_FORM } from '#secrets/secret-forms.js';
import { setsBetaHeader, type WrittenProvider, type WrittenServer } from './upstream-file.js';

const SECRET_NAME = /(?:auth|authorization|cookie|credentials?|key|password|secret|token)$/i;
/** An authentication scheme, a password in a URL, or a vendor's token format. */
const SECRET_VALUE = new RegExp(
  `^(?:[Bb]earer|Basic|Token) \\S|://[^/@:]*:[^/@]+@|\\b(?:${SECRET_FORM})`,
);
/** A shorter value is a setting, as in `x-project-key: APP`. */
const SECRET_LENGTH_MIN = 8;

export function headerWarnings(written: WrittenProvider | WrittenServer): string[] {
  const owner = `${'dialect' in written ? 'provider' : 'MCP server'} ${written.name}`;
  const warnings = Object.entries(written.headers ?? {})
    .filter(([name, value]) => looksSecret(name, String(value)))
    .map(
      ([name]) =>
        `The header ${name} of ${owner} looks like a credential. Move it to ` +
        'headerFiles, whose values are masked in responses.',
    );
  if ('dialect' in written && setsBetaHeader(written)) {
    warnings.push(
      `The header anthropic-beta of ${owner} erases the flags that clients send, so their calls ` +
        'can fail. Move its flags to addBetas, which keeps the client’s.',
    );
  }
  return warnings;
}

function looksSecret(name: string, value: string): boolean {
  return value.length >= SECRET_LENGTH_MIN && (SECRET_NAME.test(name) || SECRET_VALUE.test(value));
}
