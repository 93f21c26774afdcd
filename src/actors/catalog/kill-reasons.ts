/**
 * Adds the reason for a kill to the error that a killed device or agent gets. For a killed
 * resource, it always does; for a killed caller, only if every gateway sets `showKillReasons`.
 */
import { RESOURCE_KINDS } from '#client/catalog.js';
import type { Ask } from '#runtime/actors/contract.js';
import { CodedError, toError, toFailure } from '#runtime/failure.js';
import { devices } from '../devices/contract.js';
import { type KillTarget, killList } from '../kill-list/contract.js';
import { catalogs } from './contract.js';

/** For a promise's `catch`: rethrows a device's error, with the reason if a kill caused it. */
export function withKillReason(
  credentialDigest: string,
  ask: Ask,
): (error: unknown) => Promise<never> {
  return async (error) => {
    if (!(error instanceof CodedError)) throw error;
    const { code, message, target } = error;
    if (code !== 'device_killed' && code !== 'agent_killed') throw error;
    const targets = target ? [target] : ask(devices).killTargets(credentialDigest);
    const reason = await reasonOf(targets, ask);
    if (reason === undefined) throw error;
    throw toError({ ...toFailure(error), detail: `${message} ${reason}` });
  };
}

/** The message of a decision that a kill denied. */
export async function killMessage(target: KillTarget, ask: Ask): Promise<string> {
  const sentences = [await reasonOf([target], ask), 'Only a Halos administrator can lift a kill.'];
  return sentences.filter(Boolean).join(' ');
}

/**
 * Returns the reason as a sentence, if it may be shown. It never rejects: a denial must not turn
 * into an outage, which observe mode would allow.
 */
async function reasonOf(
  targets: readonly KillTarget[] | Promise<readonly KillTarget[]>,
  ask: Ask,
): Promise<string | undefined> {
  try {
    const kill = await ask(killList).firstOf(await targets);
    if (kill === null || !(RESOURCE_KINDS.has(kill.kind) || (await isShown(ask)))) return undefined;
    return `Reason: ${kill.reason}${/[.!?]$/.test(kill.reason) ? '' : '.'}`;
  } catch {
    return undefined;
  }
}

async function isShown(ask: Ask): Promise<boolean> {
  const gateways = await ask(catalogs).list();
  return gateways.length > 0 && gateways.every(({ showKillReasons }) => showKillReasons === true);
}
