/**
 * Keeps the hook working with servers of earlier releases, including during a rolling upgrade.
 *
 * An older replica rejects a call that has a fact or an agent that it does not know. `withFallback`
 * repeats the call without the unknown facts. For an unknown agent, `decideOnOlderServer` retries
 * in the hope of reaching a newer replica, and then allows the call only in observe mode.
 *
 * A fact is a field that describes an action for the policy, such as `recursive`. A confirmation is
 * a decision that the agent's own user must approve the call. In observe mode, only kills are
 * enforced.
 */

import type { HookResult } from '#actors/decisions/hooks/responses.js';
import { operation } from '#client/api/operations.js';
import { FACT_NAMES } from '#coding-agents/hooks/facts.js';
import { isKnownTo } from '#coding-agents/names.js';
import type { Device } from '../device.js';
import { CallError, isRejected } from '../server-client.js';
import type { HookBody } from './event.js';
import type { HookRequests } from './outage.js';

/**
 * Retries to reach a replica that knows confirmations. With half upgraded, 1 call in 64 fails to.
 */
const CONFIRMATION_ATTEMPTS = 4;
/**
 * Retries to reach a replica that knows the agent. With half upgraded, 1 call in 1,000 fails to.
 */
const AGENT_ATTEMPTS = 8;

/** Marks an action behind `ssh`. A server that lacks it would take the action for a local one. */
const REMOTE = 'remote';
/**
 * The facts of release 1.1, which are sent together or not at all. A server infers them for a call
 * without `project`, and otherwise takes an absent one for its default.
 */
const RELEASE_1_1_FACTS: readonly string[] = [
  'project',
  'repository',
  'subcommands',
  'dryRun',
  'printed',
  'environment',
  'sql',
  'discardsWork',
  'branch',
  'rewrites',
  'place',
  'homePath',
  'projectPath',
  'namesOnly',
  'deletes',
  'recursive',
];

/** Release 1.6 does not know these fields of a job's call. */
const JOB_FIELDS: readonly string[] = ['checkout', 'waitSeconds'];

type Send = (body: HookBody) => Promise<HookResult>;

/**
 * Sends a call, and leaves out the facts that the server rejects as unknown. The outcome is not
 * cached, because during an upgrade each call can reach a different release.
 */
export async function withFallback(body: HookBody, send: Send): Promise<HookResult> {
  const result = await sendKnown(body, send, isOptional);
  const needsConfirmation =
    result.decision === 'deny' && result.reasons?.[0] === 'confirmation_required';
  const hadFacts = !result.omitted.some(isRelease11Fact);
  if (!needsConfirmation || result.link !== undefined || hadFacts) return result;
  // The denial came from a replica that rejected the facts of release 1.1, and that has no link to
  // confirm the call either. So try to reach a newer one, by insisting on those facts. An older
  // replica rejects such an attempt quickly, and keeps no record of it.
  const toNewer = () => sendKnown(body, send, (name) => !isRelease11Fact(name) && isOptional(name));
  for (let attempt = 0; attempt < CONFIRMATION_ATTEMPTS; attempt += 1) {
    const newer = await unlessRejected(toNewer);
    if (newer !== undefined) return newer;
  }
  return result;
}

function isRelease11Fact(name: string): boolean {
  return RELEASE_1_1_FACTS.includes(name);
}

function isOptional(name: string): boolean {
  return name === REMOTE || JOB_FIELDS.includes(name) || FACT_NAMES.has(name);
}

/**
 * Repeats the call without each unknown field that `mayOmit` accepts. Rejects if the server finds
 * any other fault, because a rule may depend on the invalid fact.
 */
async function sendKnown(
  body: HookBody,
  send: Send,
  mayOmit: (name: string) => boolean,
  omitted: readonly string[] = [],
): Promise<HookResult & { readonly omitted: readonly string[] }> {
  try {
    return { ...(await send(without(body, omitted))), omitted };
  } catch (error) {
    const unknown = error instanceof CallError ? error.unknownFields : [];
    const canOmit = (name: string) => mayOmit(name) && !omitted.includes(name);
    if (unknown.length === 0 || !unknown.every(canOmit)) throw error;
    const more = unknown.some(isRelease11Fact) ? [...unknown, ...FACT_NAMES] : unknown;
    return sendKnown(body, send, mayOmit, [...omitted, ...more]);
  }
}

function without(body: HookBody, names: readonly string[]): HookBody {
  if (names.length === 0) return body;
  const known = <Fields extends object>(fields: Fields) =>
    Object.fromEntries(Object.entries(fields).filter(([name]) => !names.includes(name))) as Fields;
  const actions = body.actions.filter(({ remote }) => !(remote && names.includes(REMOTE)));
  return { ...known(body), actions: actions.map(known) };
}

/**
 * Decides a rejected call of an agent that releases up to 1.1 do not know. The call is never sent
 * under another name, which would escape the agent's own rules and kills. Rejects with `rejection`
 * if the call itself is at fault.
 */
export async function decideOnOlderServer(
  body: HookBody,
  send: Send,
  { device, requests }: { readonly device: Device; readonly requests: HookRequests },
  rejection: unknown,
): Promise<HookResult> {
  const { agent } = body;
  for (let attempt = 0; attempt < AGENT_ATTEMPTS; attempt += 1) {
    const newer = await unlessRejected(() => withFallback(body, send));
    if (newer !== undefined) return newer;
  }
  const server = await requests.call(operation('GET /api/v1/hooks'), false);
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

async function unlessRejected(send: () => Promise<HookResult>): Promise<HookResult | undefined> {
  try {
    return await send();
  } catch (error) {
    if (isRejected(error, 'validation_failed')) return undefined;
    throw error;
  }
}
