/** The OpenAPI entry of agent authentication, which `http/forward-auth/` serves. */
import { array, optional, string } from 'superstruct';
import { SERVER_PROBLEMS } from '#http/forward-auth/server-problems.js';
import { httpProblems } from '#http/problems/problems.js';
import type { AuthenticationRoute } from '#http/routes/route.js';
import { fields, name, opaque } from '#http/schema/schema.js';
import { agentProblems } from '../problems.js';

export const AGENT_AUTHENTICATION_PATHS = ['/api/v1/auth/agent', '/api/v1/auth/agent/*'] as const;

const ENCODED = 'UTF-8, percent-encoded outside visible ASCII and for the percent sign.';

export const agentAuthentication: AuthenticationRoute = {
  operationId: 'authenticateAgent',
  summary: 'Authenticate an agent token; accepts any method and any subpath',
  path: AGENT_AUTHENTICATION_PATHS[0],
  credential: 'agent',
  query: fields({
    audience: name('The audience that the token must have.'),
    scope: optional(opaque(4_096, 'Space-separated scopes that the token must all have.')),
  }) as never,
  answer: {
    status: 200,
    description: 'The agent, also in the headers.',
    body: fields({
      agent: fields({
        name: name('The current agent.'),
        user: optional(name('The user whom it acts for.')),
        root: name('The ID of the first token in the chain.'),
        scope: array(string()),
      }),
    }) as never,
  },
  headers: {
    'x-halo-agent': `The current agent: ${ENCODED}`,
    'x-halo-user': `The user whom it acts for, if any: ${ENCODED}`,
    'x-halo-root': 'The ID of the first token in the chain, usable as a budget subject.',
  },
  problems: [
    httpProblems.credential_missing,
    agentProblems.agent_query_invalid,
    agentProblems.agent_token_invalid,
    agentProblems.agent_token_expired,
    agentProblems.agent_token_revoked,
    agentProblems.agent_killed,
    agentProblems.audience_mismatch,
    agentProblems.scope_missing,
    httpProblems.too_many_failures,
    ...SERVER_PROBLEMS,
  ],
};
