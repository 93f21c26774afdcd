/**
 * Parses user-written secret files: one secret per line, with comments and blank lines. Obvious
 * mistakes are rejected, because read literally they would be a different secret that no one knows.
 */
import { TextError } from './decode-text.js';

/** A nonempty line, trimmed and without its comment. */
export interface SecretLine {
  readonly line: number;
  readonly text: string;
}

/** A secret for the `Authorization` header. */
export interface ParsedToken {
  readonly line: number;
  /** The text before the first colon. */
  readonly name: string | undefined;
  /** The text between the first and last colons. */
  readonly role: string | undefined;
  readonly token: string;
}

/** Comment markers of other file formats. */
const OTHER_COMMENT = /^(;|\/\/|--|<!)/;
/** The characters of a bearer token (RFC 6750 §2.1), including trailing padding. */
const PLAIN = /[\w.~+/-]|=+$/g;
/**
 * Symbols left over from another file format, such as quotes. A secret with more than four symbols,
 * or with any other, is taken to be a real password.
 */
const STRAY_SYNTAX = /^["'`,;:=|#<>(){}[\]]{1,4}$/;

/** Strips comments, which start with a `#` at the start of a word. Preserves line numbers. */
export function withoutComments(text: string): string {
  return text.replace(/(?<=^|\s)#.*/gm, '');
}

export function secretLines(text: string): SecretLine[] {
  return withoutComments(text)
    .split('\n')
    .map((line, index) => ({ line: index + 1, text: line.trim() }))
    .filter((line) => line.text !== '');
}

/** Parses lines of the form `token`, `name:token` or `name:role:token`. Throws `TextError`. */
export function* parseTokens(text: string): Generator<ParsedToken> {
  for (const { line, text: content } of secretLines(text)) {
    if (OTHER_COMMENT.test(content)) {
      throw new TextError(
        line,
        'looks like a comment: start comments with #, or put a name before the token',
      );
    }
    const first = content.indexOf(':');
    const last = content.lastIndexOf(':');
    const token = content.slice(last + 1).trim();
    requirePlain({ line, text: token });
    const name = first < 0 ? undefined : content.slice(0, first).trim();
    const role = first === last ? undefined : content.slice(first + 1, last).trim();
    yield { line, name, role, token };
  }
}

/** Returns a file's first token, or ''. Throws `TextError` if its line is malformed. */
export function firstToken(text: string): string {
  const [first] = parseTokens(text);
  return first?.token ?? '';
}

/** Returns a file's only secret, or ''. Throws `TextError` for a malformed or second line. */
export function onlySecret(text: string): string {
  const [secret, second] = secretLines(text);
  if (second !== undefined)
    throw new TextError(second.line, 'is an extra line: the file must contain only one');
  if (secret !== undefined) requirePlain(secret);
  return secret?.text ?? '';
}

/**
 * Rejects quotes, `NAME=`, a trailing comma and the like, which would become part of the secret.
 */
function requirePlain({ line, text }: SecretLine): void {
  if (!STRAY_SYNTAX.test(text.replace(PLAIN, ''))) return;
  throw new TextError(line, 'contains quotes, NAME=, a comma or similar: write only the secret');
}
