/**
 * The OAuth endpoints at which a coding agent begins and ends its own sign-in. It is the device
 * flow of RFC 8628: the agent gets a code here, its user confirms that in the console
 * (`review-route.ts`), and the agent redeems it at the token endpoint (`grants.ts`).
 */
import { optional } from 'superstruct';
import { TOKEN_BYTES_MAX } from '#actors/agents/claims.js';
import { oauthDialect } from '#actors/agents/http/dialect.js';
import { DEVICE_AUTHORIZATION_PATH, REVOCATION_PATH } from '#actors/agents/oauth-names.js';
import { agentProblems } from '#actors/agents/problems.js';
import { devices } from '#actors/devices/contract.js';
import { deviceProblems } from '#actors/devices/problems.js';
import { newCodes, shownUserCode } from '#actors/devices/sign-ins/codes.js';
import { REQUEST_TTL_SECONDS } from '#actors/devices/sign-ins/rows.js';
import { rateLimitKey } from '#http/request/client-address.js';
import { defineRoute, type RouteContext } from '#http/routes/route.js';
import { count, fields, opaque } from '#http/schema/schema.js';
import { hookSecretOf, signInDigestOf } from '#identity/agent-sign-in.js';
import { digestOf, isWellFormedSecret } from '#identity/secrets.js';
import { CodedError } from '#runtime/failure.js';
import { requireSignInAvailable, UNAVAILABLE_PROBLEMS } from './availability.js';

const CONFIRMATION_PATH = '/console/sign-in';
const POLL_SECONDS = 2;
const TEXT_LENGTH_MAX = 2_048;

const text = (description: string) => opaque(TEXT_LENGTH_MAX, description);

const requestSignIn = defineRoute({
  operationId: 'requestAgentSignIn',
  summary: 'Begin a coding agent’s own sign-in (RFC 8628)',
  method: 'POST',
  path: DEVICE_AUTHORIZATION_PATH,
  callers: ['token-in-body'],
  fencing: 'none',
  dialect: oauthDialect,
  ignoresUnknown: true,
  body: { isForm: true, struct: fields({}), example: {}, optional: true },
  answers: [
    {
      status: 200,
      description: 'The codes. The client polls the token endpoint until the user has confirmed.',
      body: fields({
        device_code: text('The secret for the token endpoint.'),
        user_code: text('The code that the user compares.'),
        verification_uri: text('The page on which the user confirms.'),
        verification_uri_complete: text('That page, with the code filled in.'),
        expires_in: count('Lifetime of the codes in seconds.'),
        interval: count('Seconds between two polls.'),
      }),
    },
  ],
  problems: [
    ...UNAVAILABLE_PROBLEMS,
    agentProblems.agent_identity_disabled,
    deviceProblems.too_many_sign_ins,
  ],
  handle: async ({ client: address }, context) => {
    const { ask, random, agentTokens } = context;
    requireSignInAvailable(context.settings);
    agentTokens.keys.requireEnabled();
    const { userCode, deviceCode } = newCodes(random);
    const codeDigest = digestOf(deviceCode);
    const request = { userCode, codeDigest, address, network: rateLimitKey(address) };
    await ask(devices).mayRequestSignIn(request);
    await ask(devices).requestSignIn(request);
    const page = agentTokens.keys.issuer + CONFIRMATION_PATH;
    const body = {
      device_code: deviceCode,
      user_code: shownUserCode(userCode),
      verification_uri: page,
      verification_uri_complete: `${page}?code=${shownUserCode(userCode)}`,
      expires_in: REQUEST_TTL_SECONDS,
      interval: POLL_SECONDS,
    };
    return { status: 200, body };
  },
});

const signOut = defineRoute({
  operationId: 'endAgentSignIn',
  summary: 'End a coding agent’s own sign-in, which revokes its device (RFC 7009)',
  method: 'POST',
  path: REVOCATION_PATH,
  callers: ['token-in-body'],
  repeat: 'safe',
  fencing: 'removal',
  worksWithoutPolicy: true,
  dialect: oauthDialect,
  ignoresUnknown: true,
  body: {
    isForm: true,
    struct: fields({
      token: opaque(TOKEN_BYTES_MAX, 'The sign-in’s refresh token or access token.'),
      token_type_hint: optional(text('Ignored.')),
    }),
    example: { token: 'halo_signin_example' },
  },
  answers: [{ status: 200, description: 'The token has no working sign-in.', body: fields({}) }],
  handle: async ({ body: { token } }, context) => {
    const digest = await workingDigestOf(token, context);
    if (digest !== undefined) await context.ask(devices).signOut(digest);
    return { status: 200, body: {} };
  },
});

/**
 * Returns the digest of the token's sign-in only if that still works, so that no other token causes
 * a write.
 */
async function workingDigestOf(
  token: string,
  { ask, agentTokens }: RouteContext,
): Promise<string | undefined> {
  const hookSecret = isWellFormedSecret(token, 'signin')
    ? hookSecretOf(token)
    : (await agentTokens.keys.verify(token))?.halo.hook;
  if (hookSecret === undefined) return undefined;
  const digest = signInDigestOf(hookSecret);
  try {
    await ask(devices).signIn(digest);
    return digest;
  } catch (error) {
    if (error instanceof CodedError && error.code in deviceProblems) return undefined;
    throw error;
  }
}

export const agentSignInRoutes = [requestSignIn, signOut];
