/** Authenticates agent tokens on the API routes that agents call, such as those for hooks. */

import type { BearerAuthenticator } from '#http/callers/authenticators.js';
import { HOOKS_AUDIENCE } from '#identity/job.js';
import { CodedError } from '#runtime/failure.js';
import { type Problem, problemError } from '#runtime/problem.js';
import { isFor, jobOf, userOf } from '../claims.js';
import { agentProblems } from '../problems.js';
import type { AgentTokens } from '../tokens/agent-tokens.js';

export const AGENT_CALLER_PROBLEMS: readonly Problem[] = [
  agentProblems.agent_token_invalid,
  agentProblems.agent_token_expired,
  agentProblems.agent_token_revoked,
  agentProblems.agent_killed,
  agentProblems.audience_mismatch,
];

/** Returns an authenticator that accepts a token only if it has the route's `agentAudience`. */
export function agentAuthenticator(tokens: Pick<AgentTokens, 'inspect'>): BearerAuthenticator {
  return {
    authenticate: (credential, { agentAudience, servesKilledAgent }) => {
      // A JWT's header begins with `{"`, which is `eyJ` in base64url.
      if (!credential.startsWith('eyJ') || agentAudience === undefined) return undefined;
      return async () => {
        const inspected = await tokens.inspect(credential);
        const { claims } = inspected;
        if (inspected.reason !== undefined) {
          const isKilled = inspected.reason === agentProblems.agent_killed.code;
          if (!(isKilled && servesKilledAgent))
            throw new CodedError(inspected.reason, inspected.detail);
        }
        if (claims === undefined) throw problemError(agentProblems.agent_token_invalid);
        if (!isFor(claims, agentAudience)) throw problemError(agentProblems.audience_mismatch);
        const job = jobOf(claims);
        if (agentAudience === HOOKS_AUDIENCE && job === undefined) {
          const needed = `a workload’s own token with only the audience ${HOOKS_AUDIENCE}`;
          throw problemError(agentProblems.audience_mismatch, `A hook needs ${needed}.`);
        }
        const caller = {
          kind: 'agent',
          name: claims.client_id,
          user: userOf(claims),
          job,
          hookSecret: claims.halo.hook,
        } as const;
        return { caller, freshSinceMs: 0 };
      };
    },
  };
}
