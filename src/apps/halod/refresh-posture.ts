/**
 * Sends a device report before `halod token` returns a token, if the facts have changed or the last
 * report is old. A gateway could otherwise reject the token for a stale posture.
 */
import { Daemon } from './daemon.js';
import type { Device } from './device.js';
import { collectFacts } from './facts.js';
import type { Host } from './host.js';
import { usesProfile } from './profile/cache.js';
import { sendReport } from './report.js';
import type { StateDirectory } from './state.js';
import { isReportDue, startProfileRefresh } from './upkeep.js';

/** The report's timeout. Agents give their API key helper only a few seconds. */
const REPORT_MS_MAX = 3_000;
const SILENT = { environment: {}, out: () => undefined, err: () => undefined };

/**
 * Reports if that is due, and returns whether it was. Never rejects, and never waits for the lock.
 */
export async function refreshPosture(
  device: Device,
  state: StateDirectory,
  host: Host,
): Promise<boolean> {
  const contact = state.contact(device.identity);
  const { facts } = collectFacts(state.factsPath, host.version);
  const hasChanged = (contact.reportedFacts ?? JSON.stringify(facts)) !== JSON.stringify(facts);
  const isStale = isReportDue(contact, host.clock.wallMs()) || contact.error !== undefined;
  if (!hasChanged && !isStale) return false;
  let hasLock = false;
  await state
    .locked(() => {
      hasLock = true;
      return new Daemon(device, state, SILENT, host).reportOnce(REPORT_MS_MAX);
    }, 0)
    // The lock's holder may be a daemon that has just woken, so this cannot rely on its report.
    .catch(async () => {
      if (!hasLock) await sendReport(device, facts, host, REPORT_MS_MAX);
    })
    .catch(() => undefined);
  // This report postpones the upkeep that would otherwise refresh the profile.
  if (usesProfile(device, state, state.contact(device.identity))) {
    startProfileRefresh(state, host, device);
  }
  return true;
}
