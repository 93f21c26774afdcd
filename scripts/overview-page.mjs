/** Writes the table of the overview's problems in docs/reference/http-api.md. */
import { PROBLEM_CODES } from '../dist/src/apps/server/overview/problem-codes.js';

const TABLE = /(?<=^\| Code \| Reported when \|\n\|---\|---\|\n)(?:\|.*\n)+/m;

export function overviewPage(page) {
  if (!TABLE.test(page)) throw new Error('The page has no table of the overview’s problems.');
  const rows = Object.entries(PROBLEM_CODES).map(([code, when]) => `| \`${code}\` | ${when} |\n`);
  return page.replace(TABLE, () => rows.join(''));
}
