/**
 * The session-specific part of forward auth (`http/forward-auth/`): cookies, groups and redirects.
 */

import { digestOf } from '../../../credentials/secrets.js';
import type { ProblemResponse } from '../../../http/callers/failed-attempts.js';
import type { Credentials, KnownCredentials } from '../../../http/forward-auth/credentials.js';
import { noted } from '../../../http/forward-auth/request.js';
import { type Allowed, allowedAnswer } from '../../../http/forward-auth/response.js';
import type { HttpRequest } from '../../../http/front/front-library.js';
import { headerEncoded } from '../../../http/response/header-encoding.js';
import type { Problem } from '../../../runtime/problem.js';
import {
  cookieValues,
  firstSecret,
  type SessionCookie,
  secretsOf,
  sessionCookies,
} from './authentication-cookies.js';
import { type Wanted, wantedBy } from './authentication-query.js';
import { SESSION_AUTHENTICATION_PATHS } from './authentication-route.js';
import { personIn } from './contract.js';
import { sessionProblems } from './problems.js';
import { isPageNavigation, signInAddress } from './sign-in-address.js';

/** What lets a person in; with their groups another page may be asked for at no cost. */
export interface AllowedPerson extends Allowed {
  readonly groups: readonly string[];
}

/** What is kept of a request while the actor is asked. */
export interface SessionCheck {
  readonly cookie: string;
  readonly wanted: Wanted;
  /** Where to sign in, if that is what a 401 is to lead to. */
  readonly signIn: string | undefined;
  /** Digests that were asked about. */
  readonly tried: string[];
  /** One of them is good, but for the kill list. */
  isKilled: boolean;
}

/**
 * Proxies take 32 KB of headers from behind. Somebody with more would get in nowhere, and others
 * have them in a few hundred groups with long names.
 */
const LISTED_LENGTH_MAX = 24_000;

const MISSING = refusalOf(sessionProblems.session_missing);
const OVER = refusalOf(sessionProblems.session_over);
const KILLED = refusalOf(sessionProblems.user_killed);
const QUERY_INVALID = refusalOf(sessionProblems.auth_query_invalid);
const NOT_IN_GROUP = refusalOf(sessionProblems.group_missing);

/** Session cookies. A wrong one is no failed attempt, since an office has one address. */
export class SessionCredentials implements Credentials<AllowedPerson, SessionCheck> {
  readonly paths = SESSION_AUTHENTICATION_PATHS;
  private readonly cookies: readonly SessionCookie[];
  /** Of the request whose handler runs. */
  private first = '';
  private wanted = wantedBy('');
  private query = '';
  private isQueryInvalid = false;

  /** `publicUrl`: where browsers find this server, such as `https://halo.example.com`. */
  constructor(private readonly publicUrl: string | undefined) {
    this.cookies = sessionCookies(publicUrl);
  }

  digest(req: HttpRequest, known: KnownCredentials): string {
    this.readQuery(req.getQuery() ?? '');
    // Below the route's own path, the path and the query are those of the protected page.
    this.isQueryInvalid = this.wanted.hasUnknown && req.getUrl() === this.paths[0];
    this.first = this.isQueryInvalid ? '' : this.firstDigest(noted.cookie, known);
    return this.first;
  }

  asked(method: string, req: HttpRequest): SessionCheck {
    const { wanted, publicUrl } = this;
    const isSent = wanted.redirects && method === 'GET' && isPageNavigation(req);
    const signIn = isSent ? signInAddress(publicUrl, req) : undefined;
    return { cookie: noted.cookie, wanted, signIn, tried: [this.first], isKilled: false };
  }

  refusal(): ProblemResponse {
    if (this.isQueryInvalid) return QUERY_INVALID;
    const isThere = this.cookies.some((cookie) => cookieValues(noted.cookie, cookie).length > 0);
    return isThere ? OVER : MISSING;
  }

  allowed(packed: string): AllowedPerson {
    const { id, user, groups, roles } = personIn(packed);
    const named = {
      'x-halo-user': headerEncoded(user),
      'x-halo-groups': listed(groups),
      'x-halo-roles': listed(roles),
    };
    const body = JSON.stringify({ session: { id, user, groups, roles } });
    return { ...allowedAnswer(named, body), groups };
  }

  /** Any good cookie counts, so that the next one is asked about; not while the store is away. */
  afterDenial(asked: SessionCheck, refusal: ProblemResponse): ProblemResponse | string {
    const { problem } = refusal;
    if (problem === sessionProblems.user_killed) asked.isKilled = true;
    else if (problem !== sessionProblems.session_over) return refusal;
    for (const cookie of this.cookies) {
      const digests = secretsOf(asked.cookie, cookie).map(digestOf);
      const next = digests.find((digest) => !asked.tried.includes(digest));
      if (next === undefined) continue;
      asked.tried.push(next);
      return next;
    }
    return asked.isKilled ? KILLED : OVER;
  }

  objection({ groups }: AllowedPerson, asked?: SessionCheck): ProblemResponse | undefined {
    const wanted = asked?.wanted ?? this.wanted;
    if (wanted.groups.length === 0) return undefined;
    const isIn = wanted.groups.every((list) => list.some((group) => groups.includes(group)));
    return isIn ? undefined : NOT_IN_GROUP;
  }

  elsewhere({ signIn }: SessionCheck, { status }: Problem): string | undefined {
    return status === 401 ? signIn : undefined;
  }

  /** A proxy asks the same for all requests to one place. */
  private readQuery(query: string): void {
    if (query === this.query) return;
    this.query = query;
    this.wanted = wantedBy(query);
  }

  /**
   * A sure cookie comes before one that a neighbour could have set, even if it costs a question.
   * Of several with one name, one that was good a moment ago costs least.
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

function refusalOf(problem: Problem): ProblemResponse {
  return { problem, extras: problem.detail === undefined ? {} : { detail: problem.detail } };
}

/** With commas between them, as many as fit; one within a name is encoded. */
function listed(names: readonly string[]): string {
  const all = names.map((name) => headerEncoded(name).replaceAll(',', '%2C')).join(',');
  if (all.length <= LISTED_LENGTH_MAX) return all;
  return all.slice(0, all.lastIndexOf(',', LISTED_LENGTH_MAX));
}
