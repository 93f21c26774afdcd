/**
 * Obtains the token that `halod token --agent` prints. A coding agent runs that command as its API
 * key helper.
 *
 * A coding agent's last model token is saved, and is used while the server is unavailable: the
 * gateway then either admits the call or explains the outage, whereas a client whose helper fails
 * reports a login problem. If the gateway is on this machine and stopped too, the helper fails:
 * Claude Code shows that message immediately, and would otherwise blame a firewall.
 *
 * If the session's hook has the guard, which denies tool calls that contain the placeholder of a
 * hidden secret, the token declares that. The gateway can then hide secrets from the model.
 */

import {
  guardsByContent,
  guardTagIn,
  guardTagOf,
} from '#coding-agents/hooks/secret-placeholder.js';
import { isCodingAgent } from '#coding-agents/names.js';
import { PRODUCTS } from '#coding-agents/registry/product.js';
import { payloadOf, unverifiedClaims } from '#runtime/jwt-payload.js';
import { isGuardedHere } from './coverage/survey.js';
import type { Device } from './device.js';
import { CallError, isOutage, SIGN_IN_REQUIRED } from './server-client.js';
import { choicesOf } from './setup/desired.js';
import { type DeviceContext, recordedInstallations } from './setup/installations.js';
import { isStoppedHere } from './stopped-server.js';

const MODEL_AUDIENCE = 'halo:gateway';
/** The timeout of the single attempt that is made if a saved token could be used instead. */
const ATTEMPT_MS = 2_000;
/** A saved token must outlast the start of the client's next call. */
const REMAINING_MS_MIN = 10_000;

export interface TokenRequest {
  readonly agent: string;
  readonly audiences: readonly string[] | undefined;
  readonly scope: string | undefined;
}

/** Whether this is a coding agent's plain token for model calls, the only kind that is saved. */
function isModelToken({ agent, audiences, scope }: TokenRequest): boolean {
  return isCodingAgent(agent) && scope === undefined && audiences?.join() === MODEL_AUDIENCE;
}

/**
 * Returns a new token, or the saved one during an outage. Throws a `CallError` whose message the
 * client shows to its user.
 */
export async function agentToken(
  request: TokenRequest,
  device: Device,
  context: DeviceContext,
): Promise<{ readonly token: string; readonly isSaved: boolean }> {
  if (!isModelToken(request)) {
    return { token: await device.agentToken({ ...request }), isSaved: false };
  }
  const { agent } = request;
  const { state, host } = context;
  const saved = state.savedToken(agent);
  const isFresh =
    saved !== undefined && expiryMsOf(saved, device) > host.clock.wallMs() + REMAINING_MS_MIN;
  const isGuarded = isCodingAgent(agent) && (await isGuardedHere(agent, context));
  // All sessions of an agent share one saved token. If that token declares the guard and this
  // session lacks it, the session must not use the token, and does not overwrite it with its own. A
  // rejection by the server still erases it, below.
  const isSavedForGuardedSessions = isFresh && !isGuarded && guardTagIn(saved) !== undefined;
  const isUsable = isFresh && !isSavedForGuardedSessions;
  try {
    const guard = isGuarded ? guardTagOf(device.identity.url) : undefined;
    const body = { agent, audiences: [MODEL_AUDIENCE], guard };
    const token = await device.agentToken(body, isUsable ? ATTEMPT_MS : undefined);
    if (guardsByContent(token)) state.extendContentGuard(agent, expiryMsOf(token, device));
    if (!isSavedForGuardedSessions) state.saveToken(agent, token);
    return { token, isSaved: false };
  } catch (error) {
    const isUnavailable = isOutage(error) || (error instanceof CallError && error.isTransient);
    if (isUnavailable && isUsable && !(await shouldReportStop(agent, device, context))) {
      return { token: saved, isSaved: true };
    }
    if (!(error instanceof CallError)) throw error;
    const { message, status, code } = error;
    if (isUnavailable) throw new CallError(`Halos is unavailable: ${message}`, status, code);
    // The server has rejected the request. Erase the saved token, whichever session saved it, so
    // that a denied caller cannot regain access by going offline.
    state.saveToken(agent, undefined);
    if (code === 'device_unknown') {
      throw new CallError(`${message}. Run \`halod status\`, which names the fix.`, status, code);
    }
    if (status !== 403) throw error;
    const advice = code === SIGN_IN_REQUIRED ? '' : ' Ask your Halos administrator.';
    throw new CallError(`Halos denied ${agent}: ${message}.${advice}`, status, code);
  }
}

/**
 * Whether to fail instead of using the saved token, so that the user learns the cause: the server
 * and the agent's gateways are on this machine, none of them runs, and the agent will try again.
 */
async function shouldReportStop(
  agent: string,
  device: Device,
  context: DeviceContext,
): Promise<boolean> {
  if (!isCodingAgent(agent) || !PRODUCTS[agent].retriesAfterHelperError) return false;
  if (!(await isStoppedHere(device.identity.url))) return false;
  const installations = await recordedInstallations(agent, context.state).catch(() => []);
  const gatewayUrls = installations.flatMap((one) => choicesOf(one, context)?.gatewayUrl ?? []);
  const areStopped = await Promise.all(gatewayUrls.map(isStoppedHere));
  return areStopped.length > 0 && areStopped.every(Boolean);
}

/** Returns when a token expires, or zero if it is invalid or from an earlier enrollment. */
function expiryMsOf(token: string, { identity }: Device): number {
  const seconds = unverifiedClaims(token)['exp'];
  const isForThisDevice = payloadOf(token).includes(JSON.stringify(identity.id));
  return isForThisDevice && typeof seconds === 'number' ? seconds * 1_000 : 0;
}
