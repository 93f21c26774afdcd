/** The settings that a signed-in coding agent fetches at each start: its profile and its hook. */

import { agentProblems } from '#actors/agents/problems.js';
import { PLACEHOLDER, reasonOf } from '#actors/decisions/hooks/responses.js';
import { devices } from '#actors/devices/contract.js';
import { deviceProblems } from '#actors/devices/problems.js';
import { fleet } from '#actors/fleet/contract.js';
import { isDenied } from '#actors/fleet/profiles/allowed-model.js';
import { modelOfferOf } from '#actors/fleet/profiles/model-offer.js';
import { stagingOf } from '#actors/fleet/profiles/staging.js';
import { guardTagOf } from '#coding-agents/hooks/secret-placeholder.js';
import { SENDER_HEADER } from '#coding-agents/hooks/sender.js';
import type { RemoteHook } from '#coding-agents/parts/sign-in.js';
import type { Settings } from '#coding-agents/profiles/entries.js';
import { SIGN_IN } from '#coding-agents/registry/sign-in.js';
import { httpProblems } from '#http/problems/problems.js';
import { defineRoute, type RouteContext } from '#http/routes/route.js';
import { jsonObject } from '#http/schema/schema.js';
import { SIGN_IN_AUDIENCE, signInDigestOf } from '#identity/agent-sign-in.js';
import { problemError } from '#runtime/problem.js';
import { HOOK_PATH, WAIT_SECONDS } from './hook-route.js';
import { hookSettingsOf } from './hook-settings.js';

/** No response is a 404, because the client would then start without its hook. */
export const settingsRoute = defineRoute({
  operationId: 'getSignInSettings',
  summary: 'Get the profile and the hook of a coding agent that has signed in by itself',
  method: 'GET',
  path: '/managed/settings',
  callers: ['agent'],
  sites: [],
  readsHeaders: ['user-agent'],
  agentAudience: SIGN_IN_AUDIENCE,
  // After an error the client exits without a reason. Once it has started, it shows the kill's.
  servesKilledAgent: true,
  ignoresUnknown: true,
  caching: 'private-entity-tag',
  answers: [
    { status: 200, description: 'The settings.', body: jsonObject('In the agent’s format.') },
  ],
  problems: [deviceProblems.device_unknown, deviceProblems.device_revoked, httpProblems.stale],
  handle: async (request, context) => {
    const { caller } = request;
    const secret = caller.kind === 'agent' ? caller.hookSecret : undefined;
    if (secret === undefined) throw problemError(agentProblems.audience_mismatch);
    const { id } = await context.ask(devices).signIn(signInDigestOf(secret));
    const [profile, hook] = await Promise.all([profileOf(id, context), hookOf(secret, context)]);
    const userAgent = request.header('user-agent') ?? '';
    return { status: 200, ...SIGN_IN.settingsResponse(profile, hook, userAgent) };
  },
});

async function profileOf(device: string, context: RouteContext): Promise<Settings> {
  const staging = await stagingOf(context);
  const offer = await context.ask(fleet).profileOffer({ device, staging });
  // The version is unavailable. Without it, the client would lose the profile's restrictions.
  if (offer === null) throw problemError(httpProblems.stale);
  const profile = (offer.candidate ?? offer.stable)?.settings[SIGN_IN.agent] ?? {};
  return withStartingModel(profile, device, context);
}

/** Sets the default model of the user's teams, if the agent would start with a denied one. */
async function withStartingModel(
  profile: Settings,
  device: string,
  context: RouteContext,
): Promise<Settings> {
  const { offer, allowed } = await modelOfferOf(device, context);
  const { model: chosen } = profile;
  const isAllowed =
    chosen === undefined || chosen === 'default'
      ? SIGN_IN.choosesAmong(allowed)
      : !isDenied(SIGN_IN.agent, String(chosen), offer.lists);
  const model = offer.defaults[SIGN_IN.agent];
  return isAllowed || model === undefined ? profile : { ...profile, model };
}

async function hookOf(secret: string, context: RouteContext): Promise<RemoteHook> {
  const { issuer } = context.agentTokens.keys;
  return {
    url: issuer + HOOK_PATH,
    serverUrl: issuer,
    secret,
    entrypointHeader: SENDER_HEADER,
    onOutage: (await hookSettingsOf(context))?.onOutage ?? 'allow',
    waitSeconds: WAIT_SECONDS,
    guardTag: guardTagOf(issuer),
    placeholderReason: reasonOf(PLACEHOLDER).text,
  };
}
