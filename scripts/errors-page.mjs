/**
 * Writes the error catalog in docs/reference/errors.md: every error that the routes and the HTTP
 * front end return.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { allProblems } from '../dist/src/apps/server/routes.js';

const PATH = fileURLToPath(new URL('../docs/reference/errors.md', import.meta.url));

/** Regenerates the catalog, and keeps the introduction before the first status heading. */
export function errorsPage(page) {
  const [introduction] = page.split(/^## \d/m, 1);
  const problems = [...allProblems().values()].sort((a, b) => (a.code < b.code ? -1 : 1));
  const statuses = [...new Set(problems.map(({ status }) => status))].sort();
  const sections = statuses.map((status) => {
    const entries = problems.filter((problem) => problem.status === status).map(entry);
    return [`## ${status}`, ...entries].join('\n\n');
  });
  return `${introduction}${sections.join('\n\n')}\n`;
}

function entry({ code, title, retryAfterSeconds, meaning, usualCause }) {
  const retry =
    retryAfterSeconds === undefined ? 'do not retry' : `retry after ${retryAfterSeconds} s`;
  return [`### ${code}`, `${title} (${retry}).`, meaning, `Usual cause: ${usualCause}`].join(
    '\n\n',
  );
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  writeFileSync(PATH, errorsPage(readFileSync(PATH, 'utf8')));
}
