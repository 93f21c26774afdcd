/**
 * Adds the reason for a kill to the error that a killed device or agent gets. For a killed
 * resource, it always does; for a killed caller, only if every gateway sets `showKillReasons`.
 */
import { RESOURCE_KINDS } from '#client/catalog.js';
import type { Ask } from '#runtime/actors/contract.js';
import { CodedError } from '#runtime/failure.js';
import { devices } from '../devices/contract.js';
import { type KillTarget, killList } from '../kill-list/contract.js';
import { catalogs } from './contract.js';

/** Extracts a kill's kind and ID from the message of `agent_killed`. */
const IN_ERROR = /^([a-z0-9-]+)\/(.+) is on the kill list\.$/s;

/** For a promise's `catch`: rethrows a device's error, with the reason if a kill caused it. */
export function withKillReason(
  credentialDigest: string,
  ask: Ask,
): (error: unknown) => Promise<never> {
  return async (error) => {
    if (!(error instanceof CodedError)) throw error;
    const { code, message, about } = error;
    if (code !== 'device_killed' && code !== 'agent_killed') throw error;
    const targets =
      code === 'agent_killed' ? targetsIn(message) : ask(devices).killTargets(credentialDigest);
    const reason = await reasonOf(targets, ask);
    if (reason === undefined) throw error;
    throw new CodedError(code, `${message} ${reason}`, about === undefined ? {} : { about });
  };
}

/** The message of a decision that a kill denied. */
export async function killMessage(target: KillTarget, ask: Ask): Promise<string> {
  const sentences = [await reasonOf([target], ask), 'Only a Halos administrator can lift a kill.'];
  return sentences.filter(Boolean).join(' ');
}

function targetsIn(text: string): KillTarget[] {
  const [, kind, id] = IN_ERROR.exec(text) ?? [];
  return kind === undefined || id === undefined ? [] : [{ kind, id }];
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
