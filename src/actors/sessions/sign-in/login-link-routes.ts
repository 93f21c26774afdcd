/** Single-use sign-in links, for trying Halos without an identity provider. */

import { optional, string } from 'superstruct';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { isSameOrigin } from '#http/request/same-origin.js';
import { escaped, htmlPage } from '#http/response/html-page.js';
import {
  administrator,
  defineRoute,
  type RouteContext,
  requirePermanentAdmin,
} from '#http/routes/route.js';
import { fields, listOf, name, opaque, timeText, userName } from '#http/schema/schema.js';
import { digestOf, isWellFormedSecret, mintSecret } from '#identity/secrets.js';
import { problemError } from '#runtime/problem.js';
import { directoryProblems } from '../../directory/problems.js';
import { LINK_MS } from '../audit-events.js';
import { sessions } from '../contract.js';
import { sessionProblems } from '../problems.js';
import { signedInCookies } from './cookies.js';
import { FORM_PAGE_HEADERS } from './home-route.js';
import { creatorOf, isStillAdmin, type LinkCreator } from './link-creator.js';
import { signInProblems } from './problems.js';
import { loginLink } from './schemas.js';

const PATH = '/auth/link';
const GROUPS_MAX = 100;

/** The encrypted payload of a link. The link's secret is bound to it as the seal's purpose. */
interface LinkPayload {
  readonly user: string;
  readonly groups: readonly string[];
  readonly expiresAtMs: number;
  /** The audit ref of its creation. A link from release 1.0 has none, and is rejected. */
  readonly ref?: string;
  readonly creator: LinkCreator;
}

const purposeOf = (secret: string): string => `login-link ${digestOf(secret)}`;

const createLink = defineRoute({
  operationId: 'makeLoginLink',
  summary: 'Create a single-use sign-in link (dev mode without SSO only)',
  method: 'POST',
  path: '/api/v1/login-links',
  callers: ['admin'],
  repeat: 'safe',
  fencing: 'grant',
  body: {
    struct: fields({
      user: userName(),
      groups: optional(listOf(name('A group of the user.'), 1, GROUPS_MAX)),
    }),
    example: { user: 'ann', groups: ['ops'] },
  },
  answers: [
    {
      status: 201,
      description: 'The link, which signs in the first browser that confirms it.',
      body: loginLink,
    },
  ],
  problems: [signInProblems.login_links_off, httpProblems.permanent_role_needed],
  handle: async (call, { signIn, clock, random, ask }) => {
    const { body, caller } = call;
    // A temporary admin is rejected, because a link can name any user and any group.
    requirePermanentAdmin(caller);
    if (!signIn.settings.allowsLinks) throw problemError(signInProblems.login_links_off);
    const secret = mintSecret('login', random);
    const expiresAtMs = clock.wallMs() + LINK_MS;
    const link = { user: body.user, groups: body.groups ?? [], expiresAtMs };
    const ref = await ask(sessions).recordLink({ ...link, by: administrator(caller) });
    const linked: LinkPayload = { ...link, ref, creator: creatorOf(call, signIn.scope) };
    const sealed = signIn.seal.seal(purposeOf(secret), linked);
    const url = `${signIn.settings.origin}${PATH}?secret=${secret}&for=${sealed}`;
    return { status: 201, body: { url, expiresAt: timeText(expiresAtMs) }, ref };
  },
});

const linkQuery = fields({
  secret: opaque(256, 'The single-use secret.'),
  for: opaque(16_384, 'The user to sign in.'),
});
const HOW_TO_SIGN_IN = { href: '/auth/login', text: 'How to sign in' };
const LINK_PROBLEMS = [
  signInProblems.login_links_off,
  sessionProblems.login_state_invalid,
  httpProblems.too_many_failures,
];

function invalidLink(why: string): Error {
  const detail = `This link ${why}. Create a new one: halo login-link USER`;
  return problemError(sessionProblems.login_state_invalid, detail);
}

function readLink(
  { secret, for: sealed }: typeof linkQuery.TYPE,
  { signIn, clock }: RouteContext,
): LinkPayload & { readonly ref: string } {
  if (!signIn.settings.allowsLinks) throw problemError(signInProblems.login_links_off);
  const linked = isWellFormedSecret(secret, 'login')
    ? (signIn.seal.open(purposeOf(secret), sealed) as LinkPayload | undefined)
    : undefined;
  if (linked?.ref === undefined || clock.wallMs() > linked.expiresAtMs) {
    throw invalidLink('was truncated or has expired');
  }
  return { ...linked, ref: linked.ref };
}

/**
 * Shows a link's page. Chat and mail programs fetch a link for a preview, so a GET must not use it
 * up.
 */
const openLink = defineRoute({
  operationId: 'openLoginLink',
  summary: 'Show the page of a login link, with a sign-in button',
  method: 'GET',
  path: PATH,
  callers: ['anyone'],
  problemLink: HOW_TO_SIGN_IN,
  query: linkQuery,
  answers: [{ status: 200, description: 'The page.', mediaType: 'text/html', body: string() }],
  problems: LINK_PROBLEMS,
  handle: ({ query }, context) => {
    const { user } = readLink(query, context);
    const page = htmlPage('Sign in', [
      `<p>This link signs you in as <b>${escaped(user)}</b>. It works once.</p>`,
      '<form method="post"><button autofocus>Sign in</button></form>',
    ]);
    return { status: 200, headers: FORM_PAGE_HEADERS, body: Buffer.from(page) };
  },
});

const useLink = defineRoute({
  operationId: 'useLoginLink',
  summary: 'Sign in with a login link',
  method: 'POST',
  path: PATH,
  callers: ['anyone'],
  fencing: 'none',
  asks: 'mutation',
  problemLink: HOW_TO_SIGN_IN,
  query: linkQuery,
  answers: [
    {
      status: 303,
      description: 'Signed in.',
      headers: { location: 'The console.', 'set-cookie': 'The session cookie.' },
    },
  ],
  problems: [
    ...LINK_PROBLEMS,
    httpProblems.cross_site_request,
    directoryProblems.user_inactive,
    sessionProblems.roles_awaited,
  ],
  readsHeaders: ['origin', 'sec-fetch-site'],
  handle: async (call, context) => {
    const { signIn, ask } = context;
    const { user, groups, ref, creator } = readLink(call.query, context);
    // A program sends neither header. A browser must come from the link's own page.
    const sent = { secFetchSite: call.header('sec-fetch-site'), origin: call.header('origin') };
    const isBrowser = (sent.secFetchSite ?? sent.origin) !== undefined;
    if (isBrowser && !isSameOrigin(sent, signIn.settings.origin)) {
      throw new HttpProblem(httpProblems.cross_site_request);
    }
    if (!(await isStillAdmin(creator, context))) {
      throw invalidLink('ended with the access of the administrator who created it');
    }
    const attempt = digestOf(call.query.secret);
    const signedIn = await signIn.createSession(ask, { user, groups, attempt, link: ref });
    const headers = { location: '/console', 'set-cookie': signedInCookies(signedIn, signIn.scope) };
    return { status: 303, headers };
  },
});

export const loginLinkRoutes = [createLink, openLink, useLink];
