/** Percent-decodes paths, queries and form bodies exactly once, and rejects bad encoding. */
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';

export function decodedSegment(segment: string): string {
  if (!segment.includes('%')) return segment;
  try {
    return decodeURIComponent(segment);
  } catch {
    throw new HttpProblem(httpProblems.url_invalid);
  }
}

/**
 * Decodes a query, or throws `url_invalid` (400) for bad encoding or a repeated name. Some proxies
 * insert the original URL unencoded, so if the value of `addressField` contains a `?`, the rest of
 * the query is part of it.
 */
export function decodedQuery(query: string, addressField?: string): Map<string, string> {
  const written = addressField === undefined ? null : unencodedField(query, addressField);
  const values = new Map<string, string>(written?.field);
  for (const pair of (written?.rest ?? query).split('&')) {
    if (pair === '') continue;
    const equals = pair.indexOf('=');
    const key = decodedField(equals === -1 ? pair : pair.slice(0, equals));
    const value = equals === -1 ? '' : decodedField(pair.slice(equals + 1));
    if (values.has(key)) {
      throw new HttpProblem(httpProblems.url_invalid, { detail: 'A query parameter is repeated.' });
    }
    values.set(key, value);
  }
  return values;
}

/** Parses a form body; throws `body_invalid_form` (400) for bad encoding or a repeated name. */
export function parseFormBody(
  bytes: Buffer,
  normalized: (sent: string) => string = String,
): ReadonlyMap<string, string> {
  try {
    return decodedQuery(normalized(bytes.toString('utf8')));
  } catch {
    throw new HttpProblem(httpProblems.body_invalid_form);
  }
}

function unencodedField(
  query: string,
  name: string,
): { readonly field: readonly (readonly [string, string])[]; readonly rest: string } | null {
  const beginning = `${name}=`;
  const at = query.startsWith(beginning) ? 0 : query.indexOf(`&${beginning}`) + 1;
  if (!query.startsWith(beginning, at)) return null;
  const value = query.slice(at + beginning.length);
  return value.includes('?') ? { field: [[name, value]], rest: query.slice(0, at) } : null;
}

/** Form encoding writes a space as `+`, and a literal plus as `%2B`. */
function decodedField(text: string): string {
  return decodedSegment(text.replaceAll('+', ' '));
}
