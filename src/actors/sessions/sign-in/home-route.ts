/** The home page, where a sign-in without a return address lands, and the sign-out page. */
import { string } from 'superstruct';
import { escaped, htmlPage, PAGE_HEADERS } from '#http/response/html-page.js';
import { defineRoute } from '#http/routes/route.js';
import type { SignedInPerson } from '../contract.js';

/**
 * The headers of a page with a form. With `no-referrer`, the browser would not send its `Origin`.
 */
export const FORM_PAGE_HEADERS = { ...PAGE_HEADERS, 'referrer-policy': 'same-origin' } as const;
const CONSOLE = '<a href="/console">Open the console</a>';
const SIGN_OUT = '<form method="post" action="/auth/logout"><button>Sign out</button></form>';

export const home = defineRoute({
  operationId: 'home',
  summary: 'Show the signed-in user as an HTML page',
  method: 'GET',
  path: '/',
  callers: ['anyone'],
  asks: 'read',
  ignoresUnknown: true,
  problemLink: { href: '/', text: 'Try again' },
  answers: [{ status: 200, description: 'The page.', mediaType: 'text/html', body: string() }],
  handle: async (call, { signIn, ask }) => {
    const person = await signIn.currentUser(call.cookies(), ask);
    const text = htmlPage('Welcome', person === undefined ? SIGNED_OUT : linesOf(person));
    return { status: 200, headers: FORM_PAGE_HEADERS, body: Buffer.from(text) };
  },
});

/**
 * The page that applications link to. A GET must not end the session, or any site could sign users
 * out by embedding the URL as an image.
 */
export const signOutPage = defineRoute({
  operationId: 'signOutPage',
  summary: 'Show a linkable page with a sign-out button',
  method: 'GET',
  path: '/auth/logout',
  callers: ['anyone'],
  worksWithoutPolicy: true,
  ignoresUnknown: true,
  answers: [{ status: 200, description: 'The page.', mediaType: 'text/html', body: string() }],
  handle: () => {
    const lines = [
      '<p>This signs you out of Halos and every application that uses this sign-in.</p>',
      SIGN_OUT,
    ];
    const body = Buffer.from(htmlPage('Sign out', lines));
    return { status: 200, headers: FORM_PAGE_HEADERS, body };
  },
});

const SIGNED_OUT = [
  '<p>You are not signed in.</p>',
  `<nav>${CONSOLE}<a href="/auth/login">Sign in</a></nav>`,
];

function linesOf({ user, roles, groups }: SignedInPerson): readonly string[] {
  const list = (names: readonly string[]): string => escaped(names.join(', ') || 'none');
  return [
    `<p>Signed in as <b>${escaped(user)}</b>.</p>`,
    `<p>Roles: ${list(roles)}</p>`,
    `<p>Groups: ${list(groups)}</p>`,
    `<nav>${CONSOLE}${SIGN_OUT}</nav>`,
  ];
}
