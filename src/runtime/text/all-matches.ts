/** Collects the matches of a regular expression on paths where speed matters. */

/**
 * Several times faster than `matchAll`, which copies the expression. It must be global, and must
 * not match the empty string.
 */
export function allMatches(text: string, expression: RegExp): RegExpExecArray[] {
  const matches: RegExpExecArray[] = [];
  expression.lastIndex = 0;
  for (let match = expression.exec(text); match !== null; match = expression.exec(text)) {
    matches.push(match);
  }
  return matches;
}
