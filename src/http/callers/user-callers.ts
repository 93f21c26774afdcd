/** Session authentication: reads the cookie, rejects cross-site requests and checks roles. */

import { digestOf, isWellFormedSecret } from '#identity/secrets.js';
import type { ResponseSink } from '#runtime/actors/ask.js';
import { isFailure, toError } from '#runtime/failure.js';
import type { Problem } from '#runtime/problem.js';
import { isStale } from '#runtime/streams/freshness.js';
import type { Clock } from '#runtime/time/clock.js';
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';
import { cookiesIn } from '../request/cookies.js';
import { isForeignGet, isSameOrigin } from '../request/same-origin.js';
import type { Exchange } from '../routes/exchange.js';
import type { Route, UserCaller } from '../routes/route.js';
import type { Authenticated } from './authenticators.js';
import { isRole, requireRole } from './caller-kinds.js';

/** The `__Host-` prefix prevents sibling hosts from setting the cookie. */
export const SESSION_COOKIE = '__Host-halo_session';
/** The cookie's name for an http URL on loopback, because browsers require https for `__Host-`. */
export const SESSION_COOKIE_ON_LOOPBACK = 'halo_session';

export interface SessionAuthenticator {
  /** Responds with the packed session that `parseCaller` parses, or with a failure. */
  ask(secretDigest: string, sink: ResponseSink, isBackground: boolean): void;
  /** Parses the response, or returns undefined for a secret that does not authorize API calls. */
  parseCaller(answer: string): UserCaller | undefined;
  /** The error for a cookie that is not a valid session. */
  readonly sessionOver: Problem;
}

/** Authenticates the session cookies of API requests. Each HTTP thread has one. */
export class UserCallers {
  private readonly names: readonly string[];

  constructor(
    private readonly authenticator: SessionAuthenticator,
    private readonly publicOrigin: string | undefined,
    private readonly clock: Clock,
  ) {
    this.names = sessionCookies(publicOrigin);
  }

  /**
   * The digest of the session cookie's secret, or undefined if there is no cookie. Throws
   * `cross_site_request`, or `sessionOver` for a malformed secret.
   */
  sessionDigest(exchange: Exchange, route: Route): string | undefined {
    const cookies = cookiesIn(exchange.headers('cookie'));
    const secret = this.names.map((name) => cookies.get(name)).find((value) => value);
    if (secret === undefined) return undefined;
    const sent = {
      secFetchSite: exchange.header('sec-fetch-site'),
      origin: exchange.header('origin'),
      host: exchange.header('host'),
    };
    const isCrossSite =
      route.method === 'GET'
        ? route.writes && isForeignGet(sent, exchange.header('referer'), this.publicOrigin)
        : !isSameOrigin(sent, this.publicOrigin);
    if (isCrossSite) throw new HttpProblem(httpProblems.cross_site_request);
    if (!isWellFormedSecret(secret, 'session')) throw this.sessionEnded();
    return digestOf(secret);
  }

  /**
   * Returns the session's user, or rejects if the session is invalid or lacks the route's role.
   * Freshness is checked here, not when the response is sent, because by then the handler's work
   * cannot be undone.
   */
  async of(secretDigest: string, route: Route, isBackground = false): Promise<UserCaller> {
    const { caller, freshSinceMs } = await this.lookUp(secretDigest, isBackground);
    if (isStale(freshSinceMs, this.clock.monotonicMs())) throw new HttpProblem(httpProblems.stale);
    if (!route.callers.includes('session')) requireRole(caller.roles, route.callers.find(isRole));
    return caller;
  }

  private lookUp(secretDigest: string, isBackground: boolean): Promise<Authenticated<UserCaller>> {
    return new Promise((resolve, reject) => {
      const sink: ResponseSink = {
        answered: (answer, freshSinceMs) => {
          if (isFailure(answer)) return reject(toError(answer));
          const caller = this.authenticator.parseCaller(answer as string);
          if (caller === undefined) reject(this.sessionEnded());
          else resolve({ caller, freshSinceMs });
        },
      };
      this.authenticator.ask(secretDigest, sink, isBackground);
    });
  }

  private sessionEnded(): HttpProblem {
    const { sessionOver } = this.authenticator;
    const { detail } = sessionOver;
    return new HttpProblem(sessionOver, detail === undefined ? {} : { detail });
  }
}

/**
 * The accepted cookie names, most secure first. With https, the unprefixed one is not accepted,
 * because a sibling host could set it.
 */
function sessionCookies(publicOrigin: string | undefined): readonly string[] {
  const isSecure = publicOrigin?.startsWith('https:') === true;
  return isSecure ? [SESSION_COOKIE] : [SESSION_COOKIE, SESSION_COOKIE_ON_LOOPBACK];
}
