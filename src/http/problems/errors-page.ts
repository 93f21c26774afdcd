/** The HTML page behind each problem's `type`; it matches `docs/reference/errors.md`. */
import type { Problem } from '#runtime/problem.js';
import { escaped, htmlPage } from '../response/html-page.js';
import type { Catalog } from './catalog.js';

/** Renders the page, on which each code is a heading and an anchor. */
export function errorsPage(catalog: Catalog): string {
  const problems = [...catalog.values()].sort((a, b) => (a.code < b.code ? -1 : 1));
  return htmlPage('Errors', problems.flatMap(entry));
}

function entry({
  code,
  status,
  title,
  retryAfterSeconds,
  meaning,
  usualCause,
}: Problem): readonly string[] {
  const retry =
    retryAfterSeconds === undefined ? 'do not retry' : `retry after ${retryAfterSeconds} s`;
  return [
    `<h2 id="${escaped(code)}">${escaped(code)}</h2>`,
    `<p>${status}: ${prose(title)} (${retry}).</p>`,
    `<p>${prose(meaning)}</p>`,
    `<p>Usual cause: ${prose(usualCause)}</p>`,
  ];
}

function prose(text: string): string {
  return escaped(text).replace(/`([^`]*)`/g, '<code>$1</code>');
}
