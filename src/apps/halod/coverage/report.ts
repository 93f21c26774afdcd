/**
 * Sends the coverage report: which coding agents the device has, their versions, and whether each
 * runs its hook. The times of hook calls stay on the device.
 */
import { operation } from '#client/api/operations.js';
import { COVERAGE_REPORT_KIND, coverageFacts } from '#coding-agents/coverage.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { Device } from '../device.js';
import type { DeviceContext } from '../setup/installations.js';
import { readSaved, save } from './saved.js';
import { type AgentStatus, surveyAgents } from './survey.js';

/** An unchanged report is repeated, in case the server was restored from a backup. */
const REPEAT_MS = DAY_MS;
/** The default timeout of a refresh. Agents give their API key helper only a few seconds. */
const REFRESH_MS_MAX = 1_000;
const SAVED_NAME = 'reported';

interface Reported {
  readonly text: string;
  readonly atMs: number;
}

/** Sends the report, unless the server already has it or the device has never had an agent. */
export async function reportCoverage(
  agents: readonly AgentStatus[],
  device: Device,
  { state, host }: DeviceContext,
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
 * Surveys the agents without starting any, and reports them. Setup calls this, and so does the key
 * helper, which is all that runs if an agent skips its hooks. Resolves with whether the server has
 * the report, and never rejects.
 */
export function refreshCoverage(
  device: Device,
  context: DeviceContext,
  timeoutMs = REFRESH_MS_MAX,
): Promise<boolean> {
  return surveyAgents(context, 'none')
    .then((agents) => reportCoverage(agents, device, context, timeoutMs))
    .then(
      () => true,
      () => false,
    );
}
