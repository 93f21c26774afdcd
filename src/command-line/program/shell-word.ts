/** Writes commands that users can paste into a POSIX shell. */

/** Quotes a word if a POSIX shell needs that, for commands that users paste. */
export function shellWord(text: string): string {
  // `halod` also calls this on Node 12, which has no `replaceAll`.
  return /^[A-Za-z0-9_.:/-]+$/.test(text) ? text : `'${text.replace(/'/g, "'\\''")}'`;
}
