/**
 * Sends the reports on what the hook covers. The coverage report lists the device's coding agents,
 * their versions, and whether each runs its hook. The times of checked calls stay on the device.
 * Another report counts the tool calls that ran unchecked during outages.
 */
import { operation } from '#client/api/operations.js';
import { COVERAGE_REPORT_KIND, coverageFacts } from '#coding-agents/coverage.js';
import { UNCHECKED_REPORT_KIND } from '#coding-agents/unchecked-calls.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { Device } from '../device.js';
import type { Facts } from '../facts.js';
import { UncheckedCallLog } from '../hook/unchecked-calls.js';
import type { DeviceContext } from '../setup/installations.js';
import { readSaved, save } from './saved.js';
import { type AgentStatus, surveyAgents } from './survey.js';

/** An unchanged report is repeated, in case the server was restored from a backup. */
const REPEAT_MS = DAY_MS;
/** The default timeout of a refresh. Agents give their API key helper only a few seconds. */
const REFRESH_MS_MAX = 1_000;
const SAVED_COVERAGE = 'reported';
const SAVED_UNCHECKED = 'reported-unchecked';

interface Reported {
  readonly text: string;
  readonly atMs: number;
}

interface Report {
  readonly kind: string;
  readonly data: Facts;
  /** The name under which the last report that the server accepted is saved. */
  readonly savedName: string;
}

type ReportContext = Pick<DeviceContext, 'state' | 'host'>;

/** Sends the report, unless the server already has it or the device has never had an agent. */
export async function reportCoverage(
  agents: readonly AgentStatus[],
  device: Device,
  context: ReportContext,
  timeoutMs?: number,
): Promise<void> {
  if (agents.length === 0 && readSaved(context.state, SAVED_COVERAGE) === undefined) return;
  const data = coverageFacts(agents);
  const report = { kind: COVERAGE_REPORT_KIND, data, savedName: SAVED_COVERAGE };
  await sendIfChanged(report, device, context, timeoutMs);
}

/** Sends the total of unchecked tool calls, unless there are none or the server already has it. */
export async function reportUncheckedCalls(
  device: Device,
  context: ReportContext,
  timeoutMs?: number,
): Promise<void> {
  const data = new UncheckedCallLog(context.state, device.identity).total();
  if (data === undefined) return;
  const report = { kind: UNCHECKED_REPORT_KIND, data, savedName: SAVED_UNCHECKED };
  await sendIfChanged(report, device, context, timeoutMs);
}

async function sendIfChanged(
  { kind, data, savedName }: Report,
  device: Device,
  { state, host }: ReportContext,
  timeoutMs: number | undefined,
): Promise<void> {
  const text = JSON.stringify([device.identity.id, data]);
  const atMs = host.clock.wallMs();
  const last = readSaved<Reported>(state, savedName);
  if (last?.text === text && Math.abs(atMs - last.atMs) < REPEAT_MS) return;
  const body = { kind, at: new Date(atMs).toISOString(), data };
  await device.call(operation('POST /api/v1/fleet/reports', { body }), timeoutMs);
  save(state, savedName, { text, atMs });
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
