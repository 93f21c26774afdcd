import {
  DESTINATION_FACTS,
  LATEST_FACTS,
  TARGET_FACTS,
  withoutDestinations,
  withoutFacts,
  withoutLatestFacts,
  withoutNewerFacts,
  withoutTargets,
} from '#coding-agents/hooks/facts.js';
import { isKnownTo } from '#coding-agents/names.js';
import type { Device } from '../device.js';
import { isRejected } from '../server-client.js';
import type { HookBody } from './event.js';
import type { HookRequests } from './outage.js';
import type { HookResult } from './responses.js';

/** With half of the replicas upgraded, 1 call in 64 still reaches none of them. */
const CONFIRMATION_ATTEMPTS = 4;
/** With half of the replicas upgraded, 1 call in 1,000 reaches none that knows its agent. */
const AGENT_ATTEMPTS = 8;

type Result = Partial<HookResult>;
type Send = (body: HookBody) => Promise<Result>;

/**
 * Sends a call again with fewer facts if it is rejected, as older releases do for unknown fields.
 * The outcome is not cached, because during an upgrade each call can reach a different release.
 */
export async function withFallback(body: HookBody, send: Send): Promise<Result> {
  if (body.actions.some((one) => DESTINATION_FACTS.some((name) => name in one))) {
    const actions = body.actions.map(withoutDestinations);
    return (await unlessRejected(body, send)) ?? withFallback({ ...body, actions }, send);
  }
  if (body.actions.some((one) => LATEST_FACTS.some((name) => name in one))) {
    const actions = body.actions.map(withoutLatestFacts);
    return (await unlessRejected(body, send)) ?? withFallback({ ...body, actions }, send);
  }
  if (body.actions.some((one) => one.remote || TARGET_FACTS.some((name) => name in one))) {
    // Releases up to 1.2 know no targets, and would take the actions behind `ssh` for local ones.
    const local = body.actions.filter(({ remote }) => !remote).map(withoutTargets);
    return (await unlessRejected(body, send)) ?? withFallback({ ...body, actions: local }, send);
  }
  const current = await sendWithFacts(body, send);
  if (current !== undefined) return current;
  const result = await send({ ...withoutFacts(body), actions: body.actions.map(withoutFacts) });
  const needsLink = result.decision === 'deny' && result.reasons?.[0] === 'confirmation_required';
  if (!needsLink || result.link !== undefined) return result;
  // Only a newer replica knows confirmations. A rejected attempt is quick and leaves no record.
  for (let attempt = 0; attempt < CONFIRMATION_ATTEMPTS; attempt += 1) {
    const newer = await sendWithFacts(body, send);
    if (newer !== undefined) return newer;
  }
  return result;
}

/**
 * For a rejected call of an agent that releases up to 1.1 do not know. It is never sent under
 * another name, which would escape the agent's own rules and kills. Rejects with `rejection` if
 * the call itself is at fault.
 */
export async function decideOnOlderServer(
  body: HookBody,
  send: Send,
  { device, requests }: { readonly device: Device; readonly requests: HookRequests },
  rejection: unknown,
): Promise<Result> {
  const { agent } = body;
  for (let attempt = 0; attempt < AGENT_ATTEMPTS; attempt += 1) {
    const newer = await unlessRejected(body, send);
    if (newer !== undefined) return newer;
  }
  const server = await requests.call<{ mode: string; agents: unknown }>({ path: '/hooks' }, false);
  if (isKnownTo(server, agent)) throw rejection;
  if (server.mode !== 'observe') {
    throw new Error(`the server is too old for ${agent}. Tell the user to have it upgraded.`);
  }
  // Observe mode enforces only kills, and every release denies a killed agent its token.
  await device.agentToken({ agent, audiences: ['halo:gateway'] }).catch((error: unknown) => {
    if (!isRejected(error, 'principal_not_own', 'invalid_target')) throw error;
  });
  return { decision: 'allow' };
}

/** Undefined if the server knows no facts. Release 1.1 still gets those that it knows. */
async function sendWithFacts(body: HookBody, send: Send): Promise<Result | undefined> {
  const result = await unlessRejected(body, send);
  if (result !== undefined || body.actions.every((one) => one.unrecoverable === undefined)) {
    return result;
  }
  return unlessRejected({ ...body, actions: body.actions.map(withoutNewerFacts) }, send);
}

async function unlessRejected(body: HookBody, send: Send): Promise<Result | undefined> {
  try {
    return await send(body);
  } catch (error) {
    if (isRejected(error, 'validation_failed')) return undefined;
    throw error;
  }
}
