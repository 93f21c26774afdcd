/** Authenticates gateway tokens, and caches which gateway each token belongs to. */

import { digestOf, isWellFormedSecret } from '#identity/secrets.js';
import type { ResponseSink } from '#runtime/actors/ask.js';
import { BoundedCache } from '#runtime/collections/bounded-cache.js';
import { CodedError, isFailure, toError } from '#runtime/failure.js';
import { httpProblems } from '../problems/problems.js';
import type { Route, RouteCaller } from '../routes/route.js';
import type { Authenticated, Authentication, BearerAuthenticator } from './authenticators.js';
import { TokenUnknown } from './failed-attempts.js';

/** Replies with the ID of the gateway whose token has this digest, or `token_unknown`. */
export type AuthenticateGateway = (tokenDigest: string, sink: ResponseSink) => void;

/**
 * The maximum number of cached tokens, far more than the number of gateways that call one replica.
 */
const CACHED_MAX = 4_096;
const TOKEN_UNKNOWN = httpProblems.token_unknown.code;

/**
 * Authenticates gateways by their tokens, with a cache for each HTTP thread. The cache serves only
 * routes whose actor verifies the token again, so a revoked token is never accepted from it.
 */
export class GatewayCallers implements BearerAuthenticator {
  /** The gateways by token digest. A token's owner never changes; only its validity does. */
  private readonly cache = new BoundedCache<string, RouteCaller>(CACHED_MAX);

  constructor(private readonly query: AuthenticateGateway) {}

  authenticate(credential: string, route: Route): Authentication | undefined {
    if (!credential.startsWith('halo_gateway_')) return undefined;
    const tokenDigest = digestOf(credential);
    const cached = route.verifiesGatewayToken ? this.cache.get(tokenDigest) : undefined;
    if (cached !== undefined) return cached;
    if (!isWellFormedSecret(credential, 'gateway')) throw new TokenUnknown('gateway');
    return () => this.lookUp(tokenDigest, route);
  }

  /** Evicts a cached token that the handler found to be revoked. */
  handlerFailed(caller: RouteCaller, error: unknown): unknown {
    if (caller.kind !== 'gateway' || caller.tokenDigest === undefined) return error;
    if (!(error instanceof CodedError) || error.code !== TOKEN_UNKNOWN) return error;
    this.cache.delete(caller.tokenDigest);
    return new TokenUnknown('gateway');
  }

  private lookUp(tokenDigest: string, route: Route): Promise<Authenticated> {
    return new Promise((resolve, reject) => {
      this.query(tokenDigest, {
        answered: (answer, freshSinceMs) => {
          if (isFailure(answer)) {
            const isUnknown = answer.failure === TOKEN_UNKNOWN;
            return reject(isUnknown ? new TokenUnknown('gateway') : toError(answer));
          }
          const id = answer as string;
          const caller = { kind: 'gateway', id, tokenDigest } as const;
          this.cache.set(tokenDigest, caller);
          // A handler that verifies the token itself may take longer than this lookup stays fresh.
          if (route.verifiesGatewayToken) resolve({ caller, freshSinceMs: 0 });
          else resolve({ caller: { kind: 'gateway', id }, freshSinceMs });
        },
      });
    });
  }
}
