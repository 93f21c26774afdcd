/**
 * Lists, for `halod status`, the open findings of secrets that the user's agents have sent. The
 * prompt hook shows each only once, and in some clients never.
 */
import { operation } from '#client/api/operations.js';
import { FINDING_PREFIX } from '#client/secret-findings.js';
import { type Finding, note } from '#coding-agents/finding.js';
import { CODING_AGENTS } from '#coding-agents/names.js';
import type { Device } from '../device.js';

/** Rejects if the server cannot list them. */
export async function openSecretFindings(device: Device): Promise<Finding[]> {
  // Findings belong to the user, so they are among the notices of every agent.
  const call = operation('POST /api/v1/hooks/prompts', { body: { agent: CODING_AGENTS[0] } });
  const { notices = [], consoleUrl = device.identity.url } = await device.call(call);
  return notices
    .filter(({ id }) => id.startsWith(FINDING_PREFIX))
    .map(({ text, path = '' }) => note(text, consoleUrl + path));
}
