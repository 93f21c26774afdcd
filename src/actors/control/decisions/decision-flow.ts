/**
 * Requests a decision, and supplies what the decisions actor cannot know itself: the users of
 * devices, a posture, and the documents of a tool call's approval. Only the active policy tells
 * which of these a request needs, so the actor lists them, and most decisions need none.
 */
import { httpProblems } from '../../../http/problems/problems.js';
import type { Ask } from '../../../runtime/actors/contract.js';
import { CodedError } from '../../../runtime/failure.js';
import { refused } from '../../../runtime/problem.js';
import { devices } from '../../identity/devices/contract.js';
import { type Decide, type Decided, decisions, type MissingInputs } from './contract.js';
import { lookUpPosture } from './posture.js';

/** Facts, a call's index entry and its approval take three; the rest is for concurrent changes. */
const ATTEMPTS_MAX = 8;

/** Rejects with a `CodedError`: one of `problems.ts`, of the runtime or of storage. */
export async function decide(ask: Ask, first: Decide): Promise<Decided> {
  let input = first;
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
    const result = await ask(decisions).decide(input);
    if (!('missing' in result)) return result;
    input = await withInputs(ask, input, result.missing);
  }
  throw refused(httpProblems.stale);
}

async function withInputs(ask: Ask, input: Decide, missing: MissingInputs): Promise<Decide> {
  const { devices: ids = [], posture: subject, locks = [] } = missing;
  const [users, value] = await Promise.all([
    Promise.all(ids.map(async (id) => [id, (await userOfDevice(ask, id)) ?? null] as const)),
    subject === undefined ? undefined : lookUpPosture(ask, subject),
  ]);
  return {
    ...input,
    usersOf: { ...input.usersOf, ...Object.fromEntries(users) },
    ...(subject && value && { posture: { subject, value } }),
    locks: [...(input.locks ?? []), ...locks],
  };
}

/** Undefined for a device that is not enrolled here, which a gateway may still name. */
export async function userOfDevice(ask: Ask, device: string): Promise<string | undefined> {
  try {
    return (await ask(devices).get(device)).user;
  } catch (error) {
    if (error instanceof CodedError && error.code === 'device_not_found') return undefined;
    throw error;
  }
}
