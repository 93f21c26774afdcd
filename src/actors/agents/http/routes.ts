/** The API routes that issue, explain and revoke agent tokens, and list agents. */

import { array, optional } from 'superstruct';
import { BY_KEY, paging } from '#http/routes/paging.js';
import { asAdmin, defineRoute } from '#http/routes/route.js';
import type { Info } from '#http/schema/info.js';
import { fields, listOf, name, opaque } from '#http/schema/schema.js';
import { describe } from '#runtime/failure.js';
import { withKillReason } from '../../catalog/kill-reasons.js';
import { decisionProblems } from '../../decisions/problems.js';
import { type Claims, userOf, words } from '../claims.js';
import { agents } from '../contract.js';
import { agentProblems } from '../problems.js';
import {
  agentSummary,
  explanation,
  guardTag,
  guardVersion,
  guardVersionMax,
  newRevocation,
  revocation,
  type tokenDetails,
  tokenResponse,
} from '../schemas.js';
import { PRESENTED_LENGTH_MAX } from './oauth-routes.js';
import { isUnknownToken } from './unknown-token.js';

const issueCredential = defineRoute({
  operationId: 'issueAgentCredential',
  summary: 'Issue a token for an agent that acts for the caller',
  method: 'POST',
  path: '/api/v1/agent-credentials',
  callers: ['session', 'device'],
  sites: ['devices', 'agents'],
  repeat: 'safe',
  fencing: 'none',
  showsKillReason: true,
  query: fields({
    guard: optional(guardTag),
    guard_version: optional(guardVersion),
    guard_version_max: optional(guardVersionMax),
  }),
  ignoresUnknown: true,
  body: {
    struct: fields({
      agent: name('An agent with a `personal` entry in `workloads.yaml`.'),
      audiences: optional(listOf(name('An audience. Required if several are allowed.'), 1, 64)),
      scope: optional(opaque(4_096, 'Space-separated scopes. Default: all that are allowed.')),
    }),
    example: { agent: 'coding-assistant', audiences: ['https://tools.example.com'] },
  },
  answers: [{ status: 201, description: 'The access token.', body: tokenResponse }],
  problems: [
    decisionProblems.principal_not_own,
    agentProblems.agent_identity_disabled,
    agentProblems.agent_killed,
    agentProblems.agent_token_revoked,
    agentProblems.agent_token_expired,
    agentProblems.exchange_rejected,
    agentProblems.invalid_scope,
    agentProblems.invalid_target,
  ],
  handle: async ({ body, query, caller }, { ask, agentTokens }) => {
    const wanted = {
      agent: body.agent,
      audiences: [...new Set(body.audiences)],
      scope: words(body.scope),
      guard: query.guard,
      guardVersion: Number(query.guard_version_max ?? query.guard_version ?? 0),
    };
    if (caller.kind === 'person') {
      const root = { type: 'session', id: caller.session } as const;
      return { status: 201, body: await agentTokens.issuePersonal({ root, ...wanted }) };
    }
    if (caller.kind !== 'device') throw new Error('only a user or a device has personal agents');
    const issued = await agentTokens
      .issuePersonal({ root: { type: 'device', id: caller.id }, ...wanted })
      .catch(withKillReason(caller.credentialDigest, ask));
    return { status: 201, body: issued };
  },
});

const revokeToken = defineRoute({
  operationId: 'revokeAgentToken',
  summary: 'Revoke an agent token and every token derived from it',
  method: 'PUT',
  path: '/api/v1/revocations/{jti}',
  callers: ['admin'],
  sample: { jti: 'agt_0190a1b2-c3d4-7e5f-8a9b-0c1d2e3f4a5d' },
  repeat: 'safe',
  fencing: 'removal',
  worksWithoutPolicy: true,
  pathParameters: fields({ jti: revocation.schema.jti }),
  body: { struct: fields({ reason: revocation.schema.reason }), example: { reason: 'Leaked.' } },
  answers: [{ status: 200, description: 'The revocation.', body: newRevocation }],
  handle: async (call, context) => {
    const { ask, log } = context;
    const { jti } = call.path;
    // The revocation is stored in any case, because a restore can lose a valid token's record.
    const revoked = await ask(agents).revoke({ jti, ...call.body, ...asAdmin(call) });
    const isUnknown = await isUnknownToken(context, jti).catch((error: unknown) => {
      log.warn({ jti, error: describe(error) }, 'Failed to look up a revoked token.');
    });
    const unmatched = isUnknown ? `The audit log has no token with the ID ${jti}.` : undefined;
    return { status: 200, info: { ...revoked, unmatched } };
  },
});

const revocationPages = paging('Revocations', BY_KEY);

const listRevocations = defineRoute({
  operationId: 'listRevocations',
  summary: 'List the agent tokens revoked in the last 48 hours',
  method: 'GET',
  path: '/api/v1/revocations',
  callers: ['admin'],
  worksWithoutPolicy: true,
  query: fields(revocationPages.query),
  answers: [
    {
      status: 200,
      description: 'One page.',
      body: fields({ items: array(revocation), ...revocationPages.next }),
    },
  ],
  handle: async (call, { ask }) => {
    const { limit, after = '' } = revocationPages.parse(call.query);
    const found = await ask(agents).revocations({ after, limit: limit + 1 });
    return { status: 200, info: revocationPages.pageOf(found, limit, ({ jti }) => jti) };
  },
});

const agentPages = paging('Agents', BY_KEY);

const listAgents = defineRoute({
  operationId: 'listAgents',
  summary: 'List the agents in the policy directory, with their owners and workloads',
  method: 'GET',
  path: '/api/v1/agents',
  callers: ['viewer'],
  query: fields({
    ...agentPages.query,
    prefix: optional(name('Only names that begin with this, in any letter case.')),
  }),
  answers: [
    {
      status: 200,
      description: 'One page.',
      body: fields({ items: array(agentSummary), ...agentPages.next }),
    },
  ],
  handle: async (call, { ask }) => {
    const { limit, after = '' } = agentPages.parse(call.query);
    const prefix = call.query.prefix?.toLowerCase() ?? '';
    const found = await ask(agents).list({ prefix, after, limit: limit + 1 });
    return { status: 200, info: agentPages.pageOf(found, limit, (agent) => agent.name) };
  },
});

const explainToken = defineRoute({
  operationId: 'explainAgentToken',
  summary: 'Show an agent token’s chain, and why it is rejected if it is',
  method: 'POST',
  path: '/api/v1/tokens/explain',
  callers: ['viewer'],
  repeat: 'safe',
  fencing: 'none',
  asks: 'read',
  body: {
    struct: fields({ token: opaque(PRESENTED_LENGTH_MAX, 'The access token.') }),
    example: { token: 'eyJhbGci' },
  },
  answers: [{ status: 200, description: 'The explanation.', body: explanation }],
  handle: async (call, { agentTokens }) => {
    const { claims, reason, detail } = await agentTokens.inspect(call.body.token);
    const token = claims && detailsOf(claims);
    return { status: 200, info: { active: reason === undefined, reason, detail, token } };
  },
});

function detailsOf(claims: Claims): Info<typeof tokenDetails> {
  const { root, chain } = claims.halo;
  const user = userOf(claims);
  return {
    jti: claims.jti,
    agent: claims.client_id,
    ...(user === undefined ? {} : { user }),
    root: { type: root.type, id: root.id },
    chain: chain.map(({ agent, jti }) => ({ agent, jti })),
    audiences: [...claims.aud],
    scope: [...words(claims.scope)],
    expiresAtMs: claims.exp * 1000,
  };
}

export const agentRoutes = [
  issueCredential,
  listAgents,
  revokeToken,
  listRevocations,
  explainToken,
];
