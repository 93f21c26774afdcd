/** Single-use sign-in links, for trying Halos without an identity provider. */

import { optional } from 'superstruct';
import { digestOf, isWellFormedSecret, mintSecret } from '../../../../credentials/secrets.js';
import { httpProblems } from '../../../../http/problems/problems.js';
import { defineRoute, type Route, requirePermanentAdmin } from '../../../../http/routes/route.js';
import {
  fields,
  listOf,
  name,
  opaque,
  timeText,
  userName,
} from '../../../../http/schema/schema.js';
import { problemError } from '../../../../runtime/problem.js';
import { directoryProblems } from '../../directory/problems.js';
import { sessionProblems } from '../problems.js';
import { signedInCookies } from './cookies.js';
import { signInProblems } from './problems.js';
import { loginLink } from './schemas.js';

/** Long enough to copy it to a browser. */
const LINK_MS = 10 * 60_000;
const PATH = '/auth/link';
const GROUPS_MAX = 100;

/** The encrypted payload of a link. The link's secret is bound to it as the seal's purpose. */
interface LinkPayload {
  readonly user: string;
  readonly groups: readonly string[];
  readonly expiresAtMs: number;
}

const purposeOf = (secret: string): string => `login-link ${digestOf(secret)}`;

const createLink = defineRoute({
  operationId: 'makeLoginLink',
  summary: 'Create a single-use sign-in link (dev mode on loopback only)',
  method: 'POST',
  path: '/api/v1/login-links',
  callers: ['admin'],
  asks: 'nothing',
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
      description: 'The link, which signs in the first browser that opens it.',
      body: loginLink,
    },
  ],
  problems: [signInProblems.login_links_off, httpProblems.permanent_role_needed],
  handle: ({ body, caller }, { signIn, clock, random }) => {
    // A temporary admin is rejected, because a link can name any user and any group.
    requirePermanentAdmin(caller);
    if (!signIn.settings.allowsLinks) throw problemError(signInProblems.login_links_off);
    const secret = mintSecret('login', random);
    const expiresAtMs = clock.wallMs() + LINK_MS;
    const linked: LinkPayload = { user: body.user, groups: body.groups ?? [], expiresAtMs };
    const sealed = signIn.seal.seal(purposeOf(secret), linked);
    const url = `${signIn.settings.origin}${PATH}?secret=${secret}&for=${sealed}`;
    return { status: 201, body: { url, expiresAt: timeText(expiresAtMs) } };
  },
});

const openLink = defineRoute({
  operationId: 'openLoginLink',
  summary: 'Sign in with a login link',
  method: 'GET',
  path: PATH,
  callers: ['anyone'],
  asks: 'mutation',
  problemLink: { href: '/auth/login', text: 'How to sign in' },
  query: fields({
    secret: opaque(256, 'The single-use secret.'),
    for: opaque(16_384, 'The user to sign in.'),
  }),
  answers: [
    {
      status: 303,
      description: 'Signed in.',
      headers: { location: 'The home page.', 'set-cookie': 'The session cookie.' },
    },
  ],
  problems: [
    signInProblems.login_links_off,
    sessionProblems.login_state_invalid,
    httpProblems.too_many_failures,
    directoryProblems.user_inactive,
  ],
  handle: async ({ query }, { signIn, clock, ask, status }) => {
    if (!signIn.settings.allowsLinks) throw problemError(signInProblems.login_links_off);
    const { secret } = query;
    const linked = isWellFormedSecret(secret, 'login')
      ? (signIn.seal.open(purposeOf(secret), query.for) as LinkPayload | undefined)
      : undefined;
    if (linked === undefined || clock.wallMs() > linked.expiresAtMs) {
      const detail =
        'This link was truncated or has expired. Create a new one: halo login-link USER';
      throw problemError(sessionProblems.login_state_invalid, detail);
    }
    const { user, groups } = linked;
    const signedIn = await signIn.createSession(ask, { user, groups, attempt: digestOf(secret) });
    const location = (await status()).demo === true ? '/console' : '/';
    const headers = { location, 'set-cookie': signedInCookies(signedIn, signIn.scope) };
    return { status: 303, headers };
  },
});

export const loginLinkRoutes: readonly Route[] = [createLink, openLink];
