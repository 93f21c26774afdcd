/** The settings that a signed-in coding agent fetches at each start: its profile and its hook. */
import { agentProblems } from '#actors/agents/problems.js';
import { devices } from '#actors/devices/contract.js';
import { deviceProblems } from '#actors/devices/problems.js';
import { fleet } from '#actors/fleet/contract.js';
import { stagingOf } from '#actors/fleet/profiles/staging.js';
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

/** The time for reading an event and deciding it, in addition to any wait for an approver. */
const DECIDING_SECONDS = 60;

/** No response is a 404, because the client would then start without its hook. */
export const settingsRoute = defineRoute({
  operationId: 'getSignInSettings',
  summary: 'Get the profile and the hook of a coding agent that has signed in by itself',
  method: 'GET',
  path: '/managed/settings',
  callers: ['agent'],
  sites: [],
  agentAudience: SIGN_IN_AUDIENCE,
  // After an error the client exits without a reason. Once it has started, it shows the kill's.
  servesKilledAgent: true,
  ignoresUnknown: true,
  caching: 'private-entity-tag',
  answers: [
    { status: 200, description: 'The settings.', body: jsonObject('In the agent’s format.') },
  ],
  problems: [deviceProblems.device_unknown, deviceProblems.device_revoked, httpProblems.stale],
  handle: async ({ caller }, context) => {
    const secret = caller.kind === 'agent' ? caller.hookSecret : undefined;
    if (secret === undefined) throw problemError(agentProblems.audience_mismatch);
    if (context.settings.isAwaited) throw problemError(httpProblems.stale);
    const { id } = await context.ask(devices).signIn(signInDigestOf(secret));
    const [profile, hook] = await Promise.all([profileOf(id, context), hookOf(secret, context)]);
    return { status: 200, ...SIGN_IN.settingsResponse(profile, hook) };
  },
});

async function profileOf(device: string, context: RouteContext): Promise<Settings> {
  const staging = await stagingOf(context);
  const offer = await context.ask(fleet).profileOffer({ device, staging });
  // The version is unavailable. Without it, the client would lose the profile's restrictions.
  if (offer === null) throw problemError(httpProblems.stale);
  return (offer.candidate ?? offer.stable)?.settings[SIGN_IN.agent] ?? {};
}

async function hookOf(secret: string, context: RouteContext): Promise<RemoteHook> {
  const blocksOnFailure = (await hookSettingsOf(context))?.onOutage === 'deny';
  // Otherwise a connection that broke during the wait would run a call that needs approval.
  const waitSeconds = blocksOnFailure ? WAIT_SECONDS : 0;
  return {
    url: `${context.agentTokens.keys.issuer}${HOOK_PATH}?wait=${waitSeconds}`,
    secret,
    entrypointHeader: SENDER_HEADER,
    timeoutSeconds: waitSeconds + DECIDING_SECONDS,
    blocksOnFailure,
  };
}
