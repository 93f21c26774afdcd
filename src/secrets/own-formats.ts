/**
 * A company's own formats of secrets. Each is a fixed prefix, an alphabet and a range of lengths,
 * because a regular expression from a user could stall the synchronous scan of every call.
 */

/** By name, the characters that can follow a prefix. */
export const ALPHABETS = {
  digits: '0-9',
  hex: '0-9A-Fa-f',
  alphanumeric: '0-9A-Za-z',
  base64: '0-9A-Za-z+/=',
  base64url: '0-9A-Za-z_=-',
} as const;

export interface OwnFormat {
  /** What findings call such a secret. */
  readonly name: string;
  readonly prefix: string;
  readonly alphabet: keyof typeof ALPHABETS;
  /** The number of characters after the prefix. */
  readonly minLength: number;
  readonly maxLength: number;
}

/** A prefix that ends with `=` is a variable's name, which stays visible. */
export function isNamed({ prefix }: OwnFormat): boolean {
  return prefix.endsWith('=');
}

/** The quote that can open a variable's value. In JSON, it has a backslash. */
const OPTIONAL_QUOTE = String.raw`(?:\\?["'])?`;

/** Returns the regular expression of a format's prefix, and that of the rest. */
export function patternsOf(format: OwnFormat): [string, string] {
  const { prefix, alphabet, minLength, maxLength } = format;
  const literal = literalOf(prefix);
  const start = isNamed(format) ? literal + OPTIONAL_QUOTE : literal;
  return [start, `[${ALPHABETS[alphabet]}]{${minLength},${maxLength}}`];
}

/** Returns a regular expression that matches only this text. */
export function literalOf(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
}
