/**
 * Forward authentication of agent tokens: a reverse proxy sends each request's bearer token, and
 * its query names the audience and scopes that the token needs. `http/forward-auth/` serves the
 * route and caches the results; this file has the parts that are specific to agents.
 *
 * The cache is keyed by the token's text instead of a digest: a cache miss needs the text to verify
 * the signature, and a hit then hashes nothing.
 */

import { bearerCredential } from '#http/callers/authorization.js';
import type { ProblemResponse } from '#http/callers/failed-attempts.js';
import type { AuthenticatingActor } from '#http/forward-auth/credential-cache.js';
import type { Credentials } from '#http/forward-auth/credentials.js';
import { currentHeaders } from '#http/forward-auth/request.js';
import { type Allowed, allowedResponse } from '#http/forward-auth/response.js';
import type { HttpRequest } from '#http/front/http-server.js';
import { httpProblems } from '#http/problems/problems.js';
import { headerEncoded } from '#http/response/header-encoding.js';
import { unpackAuthentication } from '#identity/auth-cache.js';
import type { Client } from '#runtime/actors/contract.js';
import { isFailure, toFailure } from '#runtime/failure.js';
import { fromJson } from '#runtime/json.js';
import { type Problem, problemFailure } from '#runtime/problem.js';
import { type Claims, isFor, TOKEN_BYTES_MAX, userOf, words } from '../claims.js';
import type { agents } from '../contract.js';
import { agentProblems } from '../problems.js';
import type { SigningKeys } from '../tokens/signing-keys.js';
import { AGENT_AUTHENTICATION_PATHS } from './authentication-route.js';

/** A success response, with the audiences and scopes to check against the proxy's query. */
export interface AllowedAgent extends Allowed, Pick<Claims, 'aud'> {
  readonly scope: readonly string[];
}

/** The audiences and scopes that the proxy's query requires. The token must have all of them. */
export interface Required {
  readonly audiences: readonly string[];
  readonly scope: readonly string[];
}

/** A JWT's header begins with `{"`, which is `eyJ` in base64url. */
const PREFIX = 'Bearer eyJ';
const NOTHING: Required = { audiences: [], scope: [] };
const MISSING = problemResponse(httpProblems.credential_missing);
const INVALID = problemResponse(agentProblems.agent_token_invalid);
const QUERY_INVALID = problemResponse(agentProblems.agent_query_invalid);
const WRONG_AUDIENCE = problemResponse(agentProblems.audience_mismatch);
const SCOPE_MISSING = problemResponse(agentProblems.scope_missing);

/** Verifies the signature, then has the actor check the chain. */
export function agentAuthenticatingActor(
  keys: Pick<SigningKeys, 'verify'>,
  actor: Client<typeof agents>,
): AuthenticatingActor {
  return {
    stillAllowed: (nothing, sink) => actor.stillAllowed(nothing, sink),
    authenticate: (token, sink) => {
      const check = (claims: Claims | undefined): void => {
        if (claims === undefined) {
          sink.answered(problemFailure(agentProblems.agent_token_invalid), 0);
          return;
        }
        // No promise in between: the result must stay in order with the actor's evictions.
        const answered = (answer: unknown, freshSinceMs: number): void =>
          sink.answered(isFailure(answer) ? answer : answer + JSON.stringify(claims), freshSinceMs);
        actor.check({ exp: claims.exp, halo: claims.halo }, { answered });
      };
      keys
        .verify(token)
        .then(check)
        .catch((error: unknown) => sink.answered(toFailure(error), 0));
    },
  };
}

/**
 * The callbacks of the forward-auth server. For each request it calls `digest` for the cache key.
 * On a miss it has the token checked, and `allowed` builds the response to cache. `authorize` then
 * compares that response with the audiences and scopes that this request’s query requires.
 */
export class AgentCredentials implements Credentials<AllowedAgent, Required> {
  readonly paths = AGENT_AUTHENTICATION_PATHS;
  /** The current request's query. A proxy repeats it for a whole location, so parsing is cached. */
  private query = '';
  private required = NOTHING;

  /** Returns the cache key, which is the token itself, or '' if the request cannot be served. */
  digest(request: HttpRequest): string {
    const query = request.query();
    if (query !== this.query) {
      this.query = query;
      this.required = requiredBy(query);
    }
    const { authorization, authorizations } = currentHeaders;
    if (this.required.audiences.length === 0 || authorizations !== 1) return '';
    const token = authorization.startsWith(PREFIX)
      ? authorization.slice('Bearer '.length)
      : (bearerCredential(authorization) ?? '');
    return token.length > TOKEN_BYTES_MAX ? '' : token;
  }

  capture(): Required {
    return this.required;
  }

  missingCredentialError(): ProblemResponse {
    if (this.required.audiences.length === 0) return QUERY_INVALID;
    const isMissing = bearerCredential(currentHeaders.authorization) === undefined;
    return isMissing || currentHeaders.authorizations > 1 ? MISSING : INVALID;
  }

  allowed(packed: string): AllowedAgent {
    const claims = fromJson(unpackAuthentication(packed)) as Claims;
    const { client_id: name, aud } = claims;
    const user = userOf(claims);
    const root = claims.halo.chain[0]?.jti ?? '';
    const scope = words(claims.scope);
    const headers = {
      'x-halo-agent': headerEncoded(name),
      ...(user === undefined ? {} : { 'x-halo-user': headerEncoded(user) }),
      'x-halo-root': root,
    };
    const body = JSON.stringify({ agent: { name, user, root, scope } });
    return { ...allowedResponse(headers, body), aud, scope };
  }

  afterDenial(_required: Required, denial: ProblemResponse): ProblemResponse {
    return denial;
  }

  authorize(allowed: AllowedAgent, required = this.required): ProblemResponse | undefined {
    for (const audience of required.audiences) if (!isFor(allowed, audience)) return WRONG_AUDIENCE;
    for (const scope of required.scope) if (!allowed.scope.includes(scope)) return SCOPE_MISSING;
    return undefined;
  }
}

/**
 * Parses the proxy's query. Parsing stops at `path=`, where Envoy appends the client's URL. An
 * invalid query yields no audiences, so the request is rejected.
 */
function requiredBy(query: string): Required {
  const audiences: string[] = [];
  const scope: string[] = [];
  for (const [name, value] of new URLSearchParams(query)) {
    if (name === 'path') break;
    if (name === 'audience' && value !== '') audiences.push(value);
    else if (name === 'scope') scope.push(...words(value));
    else return NOTHING;
  }
  return { audiences, scope };
}

function problemResponse(problem: Problem): ProblemResponse {
  return { problem, extras: problem.detail === undefined ? {} : { detail: problem.detail } };
}
