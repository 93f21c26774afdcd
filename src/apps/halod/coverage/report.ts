/** Reports each agent's state and version. The times of its hook calls stay on the device. */
import { operation } from '#client/api/operations.js';
import { COVERAGE_REPORT_KIND, coverageFacts } from '#coding-agents/coverage.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { Device } from '../device.js';
import type { Surroundings } from '../setup/installations.js';
import { readSaved, save } from './saved.js';
import { type AgentStatus, surveyAgents } from './survey.js';

/** An unchanged report is repeated, in case the server was restored from a backup. */
const REPEAT_MS = DAY_MS;
/** Agents give their API key helper only a few seconds. */
const REFRESH_MS_MAX = 1_000;
const SAVED_NAME = 'reported';

interface Reported {
  readonly text: string;
  readonly atMs: number;
}

/** Sends nothing if the server has the same report, or if the device has never had an agent. */
export async function reportCoverage(
  agents: readonly AgentStatus[],
  device: Device,
  { state, host }: Surroundings,
  timeoutMs?: number,
): Promise<void> {
  const data = coverageFacts(agents);
  const text = JSON.stringify([device.identity.id, data]);
  const atMs = host.clock.wallMs();
  const last = readSaved<Reported>(state, SAVED_NAME);
  if (last === undefined && agents.length === 0) return;
  if (last?.text === text && Math.abs(atMs - last.atMs) < REPEAT_MS) return;
  const body = { kind: COVERAGE_REPORT_KIND, at: new Date(atMs).toISOString(), data };
  await device.call(operation('POST /api/v1/fleet/reports', { body }), timeoutMs);
  save(state, SAVED_NAME, { text, atMs });
}

/**
 * For setup, and for the key helper, which is all that runs if an agent skips its hooks. Never
 * rejects. Resolves with whether the server has the report.
 */
export function refreshCoverage(
  device: Device,
  surroundings: Surroundings,
  timeoutMs = REFRESH_MS_MAX,
): Promise<boolean> {
  return surveyAgents(surroundings, 'none')
    .then((agents) => reportCoverage(agents, device, surroundings, timeoutMs))
    .then(
      () => true,
      () => false,
    );
}
