/**
 * The two OAuth grants with which a coding agent signs in without `halod`, and stays signed in: the
 * device code and the refresh token. Each sign-in is stored as a device.
 */

import type { Infer } from 'superstruct';
import type { SignInGrants } from '#actors/agents/http/oauth-routes.js';
import { agentProblems } from '#actors/agents/problems.js';
import type { grantResponse } from '#actors/agents/schemas.js';
import { decisions } from '#actors/decisions/contract.js';
import { decisionProblems } from '#actors/decisions/problems.js';
import { devices } from '#actors/devices/contract.js';
import { deviceProblems } from '#actors/devices/problems.js';
import { userCodeIn } from '#actors/devices/sign-ins/codes.js';
import type { SignInDevice } from '#actors/devices/sign-ins/contract.js';
import { guardTagOf, NAME_GUARD_VERSION } from '#coding-agents/hooks/secret-placeholder.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { SIGN_IN } from '#coding-agents/registry/sign-in.js';
import { MODEL_AUDIENCE } from '#coding-agents/settings/commands.js';
import type { RouteContext } from '#http/routes/route.js';
import { hookSecretOf, signInDigestOf } from '#identity/agent-sign-in.js';
import { digestOf, isWellFormedSecret, mintSecret } from '#identity/secrets.js';
import { problemError } from '#runtime/problem.js';
import { isSignInOn, requireSignInAvailable, UNAVAILABLE_PROBLEMS } from './availability.js';
import { hookSettingsOf } from './hook-settings.js';

type Granted = Infer<typeof grantResponse>;

const PROBLEMS = [
  ...UNAVAILABLE_PROBLEMS,
  deviceProblems.sign_in_pending,
  deviceProblems.sign_in_denied,
  deviceProblems.sign_in_request_unknown,
  deviceProblems.device_limit_reached,
  deviceProblems.device_unknown,
  deviceProblems.device_revoked,
  agentProblems.agent_token_revoked,
  decisionProblems.principal_not_own,
];

export const SIGN_IN_GRANTS: SignInGrants = {
  problems: PROBLEMS,
  isOn: isSignInOn,
  redeem: redeemDeviceCode,
  refresh: refreshSignIn,
};

/** Answers a client's poll. Once its user has confirmed the code, this creates the sign-in. */
async function redeemDeviceCode(deviceCode: string, context: RouteContext): Promise<Granted> {
  const { ask, random } = context;
  const userCode = userCodeIn(deviceCode);
  if (userCode === undefined) throw problemError(deviceProblems.sign_in_request_unknown);
  const key = { userCode, codeDigest: digestOf(deviceCode) };
  const replaceable = await ask(devices).mayRedeemSignIn(key);
  requireSignInAvailable(context.settings);
  const refreshToken = mintSecret('signin', random);
  const digest = signInDigestOf(hookSecretOf(refreshToken));
  const { title } = PRODUCTS[SIGN_IN.agent];
  const device = await ask(devices).redeemSignIn({ ...key, title, digest, replaceable });
  // With `email`, the client shows whose account it got, which reveals a code that another took.
  return { ...(await grant(device, refreshToken, context)), email: device.user };
}

/**
 * Issues a new access token. The refresh token never changes: clients that start together would
 * sign each other out.
 */
async function refreshSignIn(refreshToken: string, context: RouteContext): Promise<Granted> {
  if (!isWellFormedSecret(refreshToken, 'signin')) {
    throw problemError(
      deviceProblems.device_unknown,
      'This is not the refresh token of a sign-in.',
    );
  }
  const device = await context.ask(devices).signIn(signInDigestOf(hookSecretOf(refreshToken)));
  requireSignInAvailable(context.settings);
  return await grant(device, refreshToken, context);
}

/** Issues the access token of a sign-in, and returns it with the refresh token. */
async function grant(
  { id }: SignInDevice,
  refreshToken: string,
  context: RouteContext,
): Promise<Granted> {
  const { ask, agentTokens } = context;
  const { agent } = SIGN_IN;
  // The machine's managed settings can turn off all hooks, and with them the guard. Under a policy
  // without rules for hooks, the hook denies only placeholders.
  const [lacksHook, hookSettings] = await Promise.all([
    ask(decisions).lacksHook({ device: id, agent }),
    hookSettingsOf(context),
  ]);
  const token = await agentTokens.issuePersonal({
    root: { type: 'device', id },
    agent,
    audiences: [MODEL_AUDIENCE],
    scope: [],
    hook: hookSecretOf(refreshToken),
    guard: lacksHook ? undefined : guardTagOf(agentTokens.keys.issuer),
    guardVersion: hookSettings === null ? undefined : NAME_GUARD_VERSION,
  });
  return { ...token, refresh_token: refreshToken };
}
