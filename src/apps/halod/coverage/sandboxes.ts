/**
 * Determines whether a coding agent's sandbox is turned on, and really starts on this machine. The
 * settings give the first answer. The second needs a trial, which starts the sandbox's programs, so
 * its result is cached.
 */
import type { SandboxState } from '#coding-agents/coverage.js';
import type { CodingAgent } from '#coding-agents/names.js';
import type { SandboxFault } from '#coding-agents/parts/diagnosis.js';
import type { Settings } from '#coding-agents/profiles/entries.js';
import { DIAGNOSIS_PARTS } from '#coding-agents/registry/diagnosis.js';
import { HOUR_MS } from '#runtime/time/units.js';
import type { DeviceContext } from '../setup/installations.js';
import { type Program, Programs } from './programs.js';
import { readSaved, save } from './saved.js';
import { UnconfinedSessions } from './unconfined-sessions.js';

/** A trial starts programs, so a success counts for this long. A failure is always tried again. */
const SUCCESS_KEPT_MS = HOUR_MS;

/** When a check may start programs: always, only if its cached result is too old, or never. */
export type TrialTiming = 'now' | 'if-due' | 'never';

export interface SandboxSettings {
  readonly agent: CodingAgent;
  readonly userFile: string;
  readonly profile: Settings;
}

export interface SandboxStatus {
  /** The sandbox's state. Absent if it is turned on, but has not been tried. */
  readonly state?: SandboxState;
  readonly fault?: SandboxFault;
}

interface Trial {
  readonly atMs: number;
  readonly fault: SandboxFault | 'unknown' | undefined;
}

/**
 * Returns the sandbox's state. One that the settings turn on counts as off if a recent session has
 * run without it.
 */
export async function effectiveSandbox(
  settings: SandboxSettings,
  timing: TrialTiming,
  context: DeviceContext,
): Promise<SandboxStatus> {
  const status = await configuredSandbox(settings, timing, context);
  const fault = await new UnconfinedSessions(settings.agent, context).latest();
  const isWorking = status.state === 'on' || status.state === undefined;
  return isWorking && fault !== undefined ? { state: 'off', fault } : status;
}

/** Returns the sandbox's state according to the settings and the latest trial. */
async function configuredSandbox(
  { agent, userFile, profile }: SandboxSettings,
  timing: TrialTiming,
  { state, environment, host }: DeviceContext,
): Promise<SandboxStatus> {
  const { sandbox } = DIAGNOSIS_PARTS[agent];
  if (sandbox === undefined || !(await sandbox.isEnabled(userFile, host, profile)))
    return { state: 'off' };
  const name = `${agent}-sandbox`;
  const atMs = host.clock.wallMs();
  let trial = readSaved<Trial>(state, name);
  const isFresh = trial && !trial.fault && Math.abs(atMs - trial.atMs) < SUCCESS_KEPT_MS;
  if (timing === 'now' || (timing === 'if-due' && !isFresh)) {
    const programs = new Programs(environment, host);
    const program = programs.find(agent, readSaved<Program>(state, agent)?.path);
    const fault = await sandbox.faultOf(host, (command) => programs.run(command, program));
    trial = save(state, name, { atMs, fault });
  }
  if (trial === undefined || trial.fault === 'unknown') return {};
  return trial.fault ? { state: 'unavailable', fault: trial.fault } : { state: 'on' };
}

/**
 * Returns why the agent lacks the sandbox that its profile requires, or undefined if it does not.
 */
export async function missingSandbox(
  settings: SandboxSettings,
  timing: TrialTiming,
  context: DeviceContext,
): Promise<SandboxFault | undefined> {
  if (!DIAGNOSIS_PARTS[settings.agent].sandbox?.isRequiredBy(settings.profile)) return undefined;
  const { state, fault } = await configuredSandbox(settings, timing, context);
  if (state !== 'off') return fault;
  return {
    cause: 'the settings leave it off',
    fix: `Turn it on in ${settings.userFile}, or ask your Halos administrator.`,
  };
}
