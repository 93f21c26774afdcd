/**
 * The OAuth endpoints of agent identity: the token endpoint, introspection, the public keys and the
 * discovery metadata.
 */

import { array, type Infer, optional, string } from 'superstruct';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute, type RouteContext } from '#http/routes/route.js';
import { count, fields, jsonObject, opaque, yesOrNo } from '#http/schema/schema.js';
import { type Problem, problemError } from '#runtime/problem.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { ACTOR_AUDIENCE, userOf } from '../claims.js';
import {
  DEVICE_AUTHORIZATION_PATH,
  DEVICE_GRANT,
  EXCHANGE_GRANT,
  JWT_TYPE,
  METADATA_PATH,
  REFRESH_GRANT,
  REVOCATION_PATH,
  TOKEN_PATH,
} from '../oauth-names.js';
import { agentProblems } from '../problems.js';
import { grantResponse, guardTag, guardVersion, guardVersionMax } from '../schemas.js';
import { oauthDialect } from './dialect.js';

/** The longest token that a body may have. It exceeds any token that fits in a request header. */
export const PRESENTED_LENGTH_MAX = 16 * 1024;
const AUTHORIZATION_PATH = '/oauth/authorize';
const INTROSPECTION_PATH = '/oauth/introspect';
const JWKS_PATH = '/.well-known/jwks.json';
const PUBLIC_CACHING = { 'cache-control': 'public, max-age=300' };

const field = (description: string) => optional(opaque(PRESENTED_LENGTH_MAX, description));

/** What a coding agent's own sign-in adds to the token endpoint and to the metadata. */
export interface SignInGrants {
  readonly problems: readonly Problem[];
  isOn(settings: AcceptedSettings): boolean;
  redeem(deviceCode: string, context: RouteContext): Promise<Infer<typeof grantResponse>>;
  refresh(refreshToken: string, context: RouteContext): Promise<Infer<typeof grantResponse>>;
}

const tokenRoute = (signIns: SignInGrants) =>
  defineRoute({
    operationId: 'exchangeToken',
    summary: 'Get an agent token through an exchange (RFC 8693), or for a coding agent’s sign-in',
    method: 'POST',
    path: TOKEN_PATH,
    callers: ['token-in-body'],
    sites: ['agents'],
    // A workload's token and its holder's proof can be used only once.
    repeat: 'never',
    fencing: 'none',
    dialect: oauthDialect,
    ignoresUnknown: true,
    isFrequent: true,
    body: {
      isForm: true,
      struct: fields({
        grant_type: field(`Required: \`${EXCHANGE_GRANT}\`, or one of a sign-in’s two grants.`),
        device_code: field(`For the grant \`${DEVICE_GRANT}\`.`),
        refresh_token: field(`For the grant \`${REFRESH_GRANT}\`.`),
        subject_token: field(
          'An exchange needs it: a workload token, or the parent’s access token.',
        ),
        subject_token_type: field('An exchange needs it: the URN of `jwt` or `access_token`.'),
        actor_token: field('The sub-agent’s workload token, or its token for `halo:actor`.'),
        actor_token_type: field('The URN of the type `jwt` or `access_token`.'),
        requested_token_type: field('The URN of the type `jwt` or `access_token`.'),
        audience: field('An audience. May be repeated.'),
        resource: field('Treated as `audience` (RFC 8707).'),
        scope: field('Space-separated scopes. Default: all that are allowed.'),
        holder_key: field('A public JWK that can later renew the token.'),
        holder_proof: field('A single-use JWS by that key, with `aud`, `iat`, `jti` and `ath`.'),
        guard: optional(guardTag),
        guard_version: optional(guardVersion),
        guard_version_max: optional(guardVersionMax),
      }),
      example: {
        grant_type: EXCHANGE_GRANT,
        subject_token: 'eyJhbGci',
        subject_token_type: JWT_TYPE,
      },
    },
    answers: [{ status: 200, description: 'The access token.', body: grantResponse }],
    problems: [
      agentProblems.agent_identity_disabled,
      agentProblems.grant_type_unsupported,
      agentProblems.exchange_rejected,
      agentProblems.workload_signature_invalid,
      agentProblems.delegation_signature_invalid,
      agentProblems.workload_keys_unavailable,
      agentProblems.invalid_scope,
      agentProblems.invalid_target,
      httpProblems.too_many_failures,
      ...signIns.problems,
    ],
    handle: async ({ body }, context) => {
      switch (body.grant_type) {
        case DEVICE_GRANT:
          return { status: 200, body: await signIns.redeem(body.device_code ?? '', context) };
        case REFRESH_GRANT:
          return { status: 200, body: await signIns.refresh(body.refresh_token ?? '', context) };
        default:
          return { status: 200, body: await context.agentTokens.exchange(body) };
      }
    },
  });

const introspectToken = defineRoute({
  operationId: 'introspectToken',
  summary: 'Check whether an agent token is active (RFC 7662)',
  method: 'POST',
  path: INTROSPECTION_PATH,
  callers: ['gateway'],
  repeat: 'safe',
  fencing: 'none',
  dialect: oauthDialect,
  ignoresUnknown: true,
  isFrequent: true,
  asks: 'read',
  body: {
    isForm: true,
    struct: fields({ token: opaque(PRESENTED_LENGTH_MAX, 'The access token.') }),
    example: { token: 'eyJhbGci' },
  },
  answers: [
    {
      status: 200,
      description: 'The claims of an active token; otherwise only `active`. Check `aud` yourself.',
      body: fields({
        active: yesOrNo('Whether the token is accepted now.'),
        token_type: optional(string()),
        username: optional(string()),
        iss: optional(string()),
        sub: optional(string()),
        aud: optional(array(string())),
        client_id: optional(string()),
        scope: optional(string()),
        iat: optional(count('Issue time, in seconds since the Unix epoch.')),
        exp: optional(count('Expiration time, in seconds since the Unix epoch.')),
        jti: optional(string()),
        act: optional(jsonObject('The current agent, with earlier ones nested.')),
        halo: optional(jsonObject('The root and the chain.')),
      }),
    },
  ],
  handle: async (call, { agentTokens }) => {
    const { claims, reason } = await agentTokens.inspect(call.body.token);
    if (reason !== undefined || claims.aud.includes(ACTOR_AUDIENCE)) {
      return { status: 200, body: { active: false } };
    }
    const body = { active: true, token_type: 'Bearer', username: userOf(claims), ...claims };
    return { status: 200, body };
  },
});

/**
 * Rejects every request. RFC 8414 makes this endpoint optional here, but the MCP SDK rejects
 * metadata without one.
 */
const authorize = defineRoute({
  operationId: 'rejectAuthorization',
  summary: 'Reject an interactive OAuth authorization request',
  method: 'GET',
  path: AUTHORIZATION_PATH,
  callers: ['anyone'],
  dialect: oauthDialect,
  ignoresUnknown: true,
  answers: [],
  problems: [agentProblems.response_type_unsupported],
  handle: () => {
    throw problemError(agentProblems.response_type_unsupported);
  },
});

const getJwks = defineRoute({
  operationId: 'getJwks',
  summary: 'Get the public keys of agent tokens',
  method: 'GET',
  path: JWKS_PATH,
  callers: ['anyone'],
  worksWithoutPolicy: true,
  sites: ['agents'],
  answers: [
    {
      status: 200,
      description: 'A JSON Web Key Set with every configured key.',
      body: fields({ keys: array(jsonObject('A public key.')) }),
    },
  ],
  handle: (_call, { agentTokens }) => ({
    status: 200,
    headers: PUBLIC_CACHING,
    body: agentTokens.keys.jwks,
  }),
});

function metadataRoute<Path extends string>(
  operationId: string,
  path: Path,
  signIns: SignInGrants,
) {
  return defineRoute({
    operationId,
    summary: 'Get the authorization server metadata (RFC 8414)',
    method: 'GET',
    path,
    callers: ['anyone'],
    sites: path === METADATA_PATH ? ['agents'] : [],
    answers: [{ status: 200, description: 'The metadata.', body: jsonObject('See RFC 8414.') }],
    handle: (_call, { agentTokens: { keys }, settings }) => ({
      status: 200,
      headers: PUBLIC_CACHING,
      body: {
        issuer: keys.issuer,
        authorization_endpoint: keys.issuer + AUTHORIZATION_PATH,
        token_endpoint: keys.issuer + TOKEN_PATH,
        introspection_endpoint: keys.issuer + INTROSPECTION_PATH,
        jwks_uri: keys.issuer + JWKS_PATH,
        grant_types_supported: [EXCHANGE_GRANT],
        response_types_supported: [],
        token_endpoint_auth_methods_supported: ['none'],
        introspection_endpoint_auth_methods_supported: ['Bearer'],
        // Libraries that discover keys through OpenID Connect require these two.
        subject_types_supported: ['public'],
        id_token_signing_alg_values_supported: ['ES256'],
        ...(signIns.isOn(settings) && {
          device_authorization_endpoint: keys.issuer + DEVICE_AUTHORIZATION_PATH,
          revocation_endpoint: keys.issuer + REVOCATION_PATH,
          grant_types_supported: [EXCHANGE_GRANT, DEVICE_GRANT, REFRESH_GRANT],
        }),
      },
    }),
  });
}

export const oauthRoutes = (signIns: SignInGrants) => [
  tokenRoute(signIns),
  introspectToken,
  authorize,
  getJwks,
  metadataRoute('getOauthMetadata', METADATA_PATH, signIns),
  metadataRoute('getOpenIdConfiguration', '/.well-known/openid-configuration', signIns),
];
