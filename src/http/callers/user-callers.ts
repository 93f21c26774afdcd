/** Session authentication: reads the cookie, rejects cross-site requests and checks roles. */

import { digestOf, isWellFormedSecret } from '../../credentials/secrets.js';
import type { AnswerSink } from '../../runtime/actors/ask.js';
import { isFailure, toError } from '../../runtime/failure.js';
import type { Problem } from '../../runtime/problem.js';
import { isStale } from '../../runtime/streams/freshness.js';
import type { Clock } from '../../runtime/time/clock.js';
import { HttpProblem } from '../problems/problem-details.js';
import { httpProblems } from '../problems/problems.js';
import { cookiesIn } from '../request/cookies.js';
import { isForeignGet, isSameOrigin } from '../request/same-origin.js';
import type { Exchange } from '../routes/exchange.js';
import type { Route, UserCaller } from '../routes/route.js';
import type { Authenticated } from './authenticators.js';
import { isRole, requireRole } from './caller-kinds.js';

/** The session's cookie, which no page of a neighbouring host can set. */
export const SESSION_COOKIE = '__Host-halo_session';
/** Where the public URL is http on loopback, since browsers want https for the other one. */
export const SESSION_COOKIE_ON_LOOPBACK = 'halo_session';

/** Who knows sessions. */
export interface SessionAuthenticator {
  /** Answers with what `personIn` reads, or with why the secret lets nobody in. */
  ask(secretDigest: string, sink: AnswerSink, isBackground: boolean): void;
  /** Undefined for a secret that says who somebody is and lets nobody act here. */
  personIn(answer: string): UserCaller | undefined;
  /** What a cookie is refused with that cannot be a session's. */
  readonly sessionOver: Problem;
}

/** Of one front thread. */
export class UserCallers {
  private readonly names: readonly string[];

  /** `publicOrigin`: see `isSameOrigin`. */
  constructor(
    private readonly authenticator: SessionAuthenticator,
    private readonly publicOrigin: string | undefined,
    private readonly clock: Clock,
  ) {
    this.names = sessionCookies(publicOrigin);
  }

  /**
   * The digest of the session's secret that a request without `Authorization` has; undefined: it
   * has none. Throws `cross_site_request`, and what `sessionOver` says.
   */
  secretOf(exchange: Exchange, route: Route): string | undefined {
    const cookies = cookiesIn(exchange.headers);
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
    if (!isWellFormedSecret(secret, 'session')) throw this.over();
    return digestOf(secret);
  }

  /**
   * Rejects with why nobody may go on with this session, be it for want of the role. How old that
   * knowledge is counts here and not when the answer leaves: what was done by then is done.
   */
  async of(secretDigest: string, route: Route, isBackground = false): Promise<UserCaller> {
    const { caller, freshSinceMs } = await this.lookUp(secretDigest, isBackground);
    if (isStale(freshSinceMs, this.clock.monotonicMs())) throw new HttpProblem(httpProblems.stale);
    if (!route.callers.includes('session')) requireRole(caller.roles, route.callers.find(isRole));
    return caller;
  }

  private lookUp(secretDigest: string, isBackground: boolean): Promise<Authenticated<UserCaller>> {
    return new Promise((resolve, reject) => {
      const sink: AnswerSink = {
        answered: (answer, freshSinceMs) => {
          if (isFailure(answer)) return reject(toError(answer));
          const caller = this.authenticator.personIn(answer as string);
          if (caller === undefined) reject(this.over());
          else resolve({ caller, freshSinceMs });
        },
      };
      this.authenticator.ask(secretDigest, sink, isBackground);
    });
  }

  private over(): HttpProblem {
    const { sessionOver } = this.authenticator;
    const { detail } = sessionOver;
    return new HttpProblem(sessionOver, detail === undefined ? {} : { detail });
  }
}

/** Which cookies count, the surest first. With TLS a neighbour could set the plain one. */
function sessionCookies(publicOrigin: string | undefined): readonly string[] {
  const isSecure = publicOrigin?.startsWith('https:') === true;
  return isSecure ? [SESSION_COOKIE] : [SESSION_COOKIE, SESSION_COOKIE_ON_LOOPBACK];
}
