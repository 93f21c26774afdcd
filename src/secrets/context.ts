/** Reads the text that precedes a possible secret. */

/** Covers a name, or the prefix that a tool puts before a line. */
export const CONTEXT_LENGTH = 48;

/** Escapes, colors and grep's `12-` are no words. */
const IN_WORD =
  /(?<=\w|\w-)(?<!\\[nrt]|\\u00[\da-fA-F]{2}|%[0-9A-F]{2}|\[[\d;]{0,32}[mK]|(?:\b|\\n)\d{1,9}-)/y;

export function textBefore(text: string, at: number, length = CONTEXT_LENGTH): string {
  return text.slice(Math.max(0, at - length), at);
}

/** Within a word, a token's prefix is a coincidence. */
export function isInWord(text: string, at: number): boolean {
  return matchAt(text, at, IN_WORD) !== null;
}

/** `pattern` must be sticky. */
export function matchAt(text: string, at: number, pattern: RegExp): RegExpExecArray | null {
  pattern.lastIndex = at;
  return pattern.exec(text);
}

/** Like `matchAt`, but allocates nothing. */
export function endOfMatch(text: string, at: number, pattern: RegExp): number | undefined {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : undefined;
}
