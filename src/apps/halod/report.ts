/** Sends the device's facts to the server. */
import { operation } from '#client/api/operations.js';
import type { Device } from './device.js';
import type { Facts } from './facts.js';
import type { Host } from './host.js';
import { type Posture, postureIn } from './posture.js';
import type { Contact } from './state.js';
import { PROFILE_MS, REPORT_MS } from './upkeep.js';

/**
 * Sends a report, and returns the changes to the saved contact. The next report is due after the
 * usual interval, or at half of the posture's validity if that is sooner.
 */
export async function sendReport(
  device: Device,
  data: Facts,
  { clock }: Host,
  timeoutMs?: number,
): Promise<Partial<Contact> & { readonly posture: Posture }> {
  const nowMs = clock.wallMs();
  const body = { kind: 'device', at: new Date(nowMs).toISOString(), data };
  const verdict = await device.call(operation('POST /api/v1/fleet/reports', { body }), timeoutMs);
  // Both times are the server's, so this machine's clock does not matter.
  const halfLifeMs = (Date.parse(verdict.validUntil ?? '') - Date.parse(verdict.asOf ?? '')) / 2;
  const hasProfile = verdict.hasProfile === true || undefined;
  const usualMs = hasProfile && PROFILE_MS;
  return {
    posture: postureIn(verdict),
    reportedAtMs: nowMs,
    reportedFacts: JSON.stringify(data),
    reportEveryMs: halfLifeMs < (usualMs ?? REPORT_MS) ? halfLifeMs : usualMs,
    hasProfile,
    retryAtMs: undefined,
    error: undefined,
    isRevoked: false,
  };
}
