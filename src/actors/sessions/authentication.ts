/**
 * Before a proxy forwards a browser's request, it asks Halos who is signed in (forward auth).
 * `http/forward-auth/` serves that question; this file reads the cookies, checks required groups,
 * and redirects to the sign-in.
 */

import type { ProblemResponse } from '#http/callers/failed-attempts.js';
import type { Credentials, KnownCredentials } from '#http/forward-auth/credentials.js';
import { currentHeaders } from '#http/forward-auth/request.js';
import { type Allowed, allowedResponse } from '#http/forward-auth/response.js';
import type { HttpRequest } from '#http/front/http-server.js';
import { headerEncoded } from '#http/response/header-encoding.js';
import { digestOf } from '#identity/secrets.js';
import type { Problem } from '#runtime/problem.js';
import {
  cookieValues,
  firstSecret,
  type SessionCookie,
  secretsOf,
  sessionCookies,
} from './authentication-cookies.js';
import { type AuthQuery, parseAuthQuery } from './authentication-query.js';
import { SESSION_AUTHENTICATION_PATHS } from './authentication-route.js';
import { unpackPerson } from './contract.js';
import { sessionProblems } from './problems.js';
import { isPageNavigation, signInAddress } from './sign-in-address.js';

/** A successful authentication. Includes the groups, so that any group check can use the cache. */
export interface AllowedPerson extends Allowed {
  readonly groups: readonly string[];
}

/** Request state that is kept while the actor call is in flight. */
export interface SessionCheck {
  readonly cookie: string;
  readonly wanted: AuthQuery;
  /** The sign-in URL, if a 401 should become a redirect. */
  readonly signIn: string | undefined;
  /** Digests already sent to the actor. */
  readonly tried: string[];
  /** Whether one of them was valid but its user is on the kill list. */
  isKilled: boolean;
}

/**
 * The supplied nginx setup accepts 32 KB of headers. A few hundred long group names would exceed
 * that and lock the user out, so the list is truncated.
 */
const LISTED_LENGTH_MAX = 24_000;

const MISSING = problemResponse(sessionProblems.session_missing);
const ENDED = problemResponse(sessionProblems.session_over);
const KILLED = problemResponse(sessionProblems.user_killed);
const QUERY_INVALID = problemResponse(sessionProblems.auth_query_invalid);
const NOT_IN_GROUP = problemResponse(sessionProblems.group_missing);

/**
 * Reads session cookies. An invalid one does not count as a failed attempt, because an office
 * shares one address.
 */
export class SessionCredentials implements Credentials<AllowedPerson, SessionCheck> {
  readonly paths = SESSION_AUTHENTICATION_PATHS;
  private readonly cookies: readonly SessionCookie[];
  /** The first digest of the request being handled. */
  private first = '';
  private wanted = parseAuthQuery('');
  private query = '';
  private isQueryInvalid = false;

  /** `publicUrl` is the browser-facing origin, such as `https://halo.example.com`. */
  constructor(private readonly publicUrl: string | undefined) {
    this.cookies = sessionCookies(publicUrl);
  }

  digest(request: HttpRequest, known: KnownCredentials): string {
    this.readQuery(request.query());
    // On a subpath, the path and the query belong to the protected page.
    this.isQueryInvalid = this.wanted.hasUnknown && request.path() === this.paths[0];
    this.first = this.isQueryInvalid ? '' : this.firstDigest(currentHeaders.cookie, known);
    return this.first;
  }

  capture(request: HttpRequest): SessionCheck {
    const { wanted, publicUrl } = this;
    const shouldRedirect =
      wanted.redirects && request.method === 'GET' && isPageNavigation(request);
    const signIn = shouldRedirect ? signInAddress(publicUrl, request) : undefined;
    return { cookie: currentHeaders.cookie, wanted, signIn, tried: [this.first], isKilled: false };
  }

  missingCredentialError(): ProblemResponse {
    if (this.isQueryInvalid) return QUERY_INVALID;
    const hasCookie = this.cookies.some(
      (cookie) => cookieValues(currentHeaders.cookie, cookie).length > 0,
    );
    return hasCookie ? ENDED : MISSING;
  }

  allowed(packed: string): AllowedPerson {
    const { id, user, groups, roles } = unpackPerson(packed);
    const named = {
      'x-halo-user': headerEncoded(user),
      'x-halo-groups': headerList(groups),
      'x-halo-roles': headerList(roles),
    };
    const body = JSON.stringify({ session: { id, user, groups, roles } });
    return { ...allowedResponse(named, body), groups };
  }

  /** Returns the next digest to try, because any valid cookie is enough. Other errors are final. */
  afterDenial(check: SessionCheck, denial: ProblemResponse): ProblemResponse | string {
    const { problem } = denial;
    if (problem === sessionProblems.user_killed) check.isKilled = true;
    else if (problem !== sessionProblems.session_over) return denial;
    for (const cookie of this.cookies) {
      const digests = secretsOf(check.cookie, cookie).map(digestOf);
      const next = digests.find((digest) => !check.tried.includes(digest));
      if (next === undefined) continue;
      check.tried.push(next);
      return next;
    }
    return check.isKilled ? KILLED : ENDED;
  }

  authorize({ groups }: AllowedPerson, check?: SessionCheck): ProblemResponse | undefined {
    const wanted = check?.wanted ?? this.wanted;
    if (wanted.groups.length === 0) return undefined;
    const isIn = wanted.groups.every((list) => list.some((group) => groups.includes(group)));
    return isIn ? undefined : NOT_IN_GROUP;
  }

  redirectUrl({ signIn }: SessionCheck, { status }: Problem): string | undefined {
    return status === 401 ? signIn : undefined;
  }

  /** Caches the last parse, because a proxy sends the same query for a whole location. */
  private readQuery(query: string): void {
    if (query === this.query) return;
    this.query = query;
    this.wanted = parseAuthQuery(query);
  }

  /**
   * Chooses the cookie to try first. It prefers a host-only cookie over one that a sibling host
   * could have set, even if that costs an actor call. Among cookies with the same name, it prefers
   * a cached one.
   */
  private firstDigest(header: string, known: KnownCredentials): string {
    for (const cookie of this.cookies) {
      const secret = firstSecret(header, cookie);
      if (secret !== '') {
        const digest = digestOf(secret);
        if (known.has(digest)) return digest;
      }
      const [first, ...others] = secretsOf(header, cookie).map(digestOf);
      if (first !== undefined) return others.find((digest) => known.has(digest)) ?? first;
    }
    return '';
  }
}

function problemResponse(problem: Problem): ProblemResponse {
  return { problem, extras: problem.detail === undefined ? {} : { detail: problem.detail } };
}

/** Joins as many names as fit. Commas within a name are percent-encoded. */
function headerList(names: readonly string[]): string {
  const all = names.map((name) => headerEncoded(name).replaceAll(',', '%2C')).join(',');
  if (all.length <= LISTED_LENGTH_MAX) return all;
  return all.slice(0, all.lastIndexOf(',', LISTED_LENGTH_MAX));
}
