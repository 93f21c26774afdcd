/** HTML error pages for browser navigations. API clients get problem details. */
import { weightOf } from '../request/accept.js';
import { escaped, htmlPage, PAGE_HEADERS } from '../response/html-page.js';
import type { ProblemDetails } from './problem-details.js';

/** Where a user can continue after an error: a path on this host. */
export interface PageLink {
  readonly href: string;
  readonly text: string;
}

const HEADERS = {
  ...PAGE_HEADERS,
  'content-security-policy': `${PAGE_HEADERS['content-security-policy']}; form-action 'none'`,
} as const;

const NEXT_STEPS: Readonly<Record<number, string>> = {
  401: 'Sign in, then open this page again.',
  403: 'If you need access, give your administrator the request ID below.',
  404: 'Check the address for typing errors.',
};

/** Whether a client prefers HTML to JSON (RFC 9110 §12.5.1), as browser navigations do. */
export function prefersPage(accept: string): boolean {
  const html = weightOf(accept, 'text/html');
  return html > 0 && html > weightOf(accept, 'application/json');
}

/**
 * Whether a request is a browser's navigation. Routes that programs call need this stricter test,
 * because Java's default `Accept` prefers HTML too, but only navigations also name XHTML.
 */
export function isNavigation(accept: string): boolean {
  return accept.includes('application/xhtml+xml') && prefersPage(accept);
}

function nextStep({ status, retryable }: ProblemDetails): string {
  if (retryable) return 'This is usually temporary. Wait a moment, then reload the page.';
  return (
    NEXT_STEPS[status] ?? 'If this happens again, give your administrator the request ID below.'
  );
}

/**
 * Renders an error as a page, without `errors` and similar extras. Pages that are served on an
 * application's host have no `link`.
 */
export function problemPage(
  details: ProblemDetails,
  link?: PageLink,
): { readonly headers: Readonly<Record<string, string>>; readonly text: string } {
  const { title, detail, code, requestId } = details;
  const lines = [
    ...(detail === undefined ? [] : [`<p>${escaped(detail)}</p>`]),
    `<p>${nextStep(details)}</p>`,
    ...(link ? [`<nav><a href="${escaped(link.href)}">${escaped(link.text)}</a></nav>`] : []),
    `<footer>${escaped(code)}, request ${escaped(requestId)}</footer>`,
  ];
  return { headers: HEADERS, text: htmlPage(title, lines) };
}
