/** Reports before a token is returned, so that a gateway does not reject it for a stale posture. */
import { Daemon } from './daemon.js';
import type { Device } from './device.js';
import { collectFacts } from './facts.js';
import type { Host } from './host.js';
import { usesProfile } from './profile/cache.js';
import { sendReport } from './report.js';
import type { StateDirectory } from './state.js';
import { isReportDue, startProfileRefresh } from './upkeep.js';

/** Agents give their API key helper only a few seconds. */
const REPORT_MS_MAX = 3_000;
const SILENT = { environment: {}, out: () => undefined, err: () => undefined };

/** Returns whether a report was due. Never rejects, and never waits for the lock. */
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
