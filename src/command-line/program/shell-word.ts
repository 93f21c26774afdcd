/** Writes commands that users can paste into a POSIX shell. */

/** Quotes a word if a POSIX shell needs that, for commands that users paste. */
export function shellWord(text: string): string {
  return /^[A-Za-z0-9_.:/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
