/**
 * Compares the profiles and client versions that devices report with the assigned ones. The results
 * feed `halo profile status`, the Fleet screen, and the verdict on a profile's rollout.
 *
 * A profile is the set of coding agent settings that `profiles.yaml` defines, in named versions. A
 * "client" is a coding agent, such as Claude Code. A profile can bound its version, and a device
 * outside those bounds is "excluded". During a rollout, some devices get a candidate version
 * instead of the stable one.
 */

import { CODING_AGENTS, isProfileAgent, PROFILE_AGENTS, perAgent } from '#coding-agents/names.js';
import { boundsOf, exclusionOf } from '#coding-agents/profiles/client-version.js';
import { PROFILE_REPORT_KIND, type ProfileReport } from '#coding-agents/profiles/delivery.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Device } from '../../devices/views/state.js';
import type { Staging } from '../../releases/contract.js';
import { DEVICE_REPORTER, reportKey } from '../contract.js';
import { addTo, scan, topCounts } from '../inventory.js';
import type { Snapshot } from '../posture.js';
import { assignVersion, isPilotStep, profileOf, stableVersion } from './assignment.js';
import type {
  ArmUsers,
  FleetProfiles,
  ProfileDevice,
  Staged,
  TrialReports,
  Tried,
} from './contract.js';
import { membershipOf, type ProfileSnapshot } from './offers.js';
import type { Profiles } from './settings.js';

/** The most devices to list: more than an administrator works through at a time. */
const LISTED_MAX = 200;
const PROBLEM_LENGTH_MAX = 500;
const WORD = /^[!-~]{1,64}$/;
const CLIENT_VERSION = /^\d{1,6}\.\d{1,6}\.\d{1,6}(?:-[\w.]{1,16})?$/;
/** The list's order: devices that need a decision precede those that only have to be used again. */
const ORDER = ['rejected', 'excluded', 'behind', 'unreported'] as const;

/**
 * Returns a device's profile report. Its credential’s holder can report anything, so each fact
 * is validated.
 */
function reportOf(
  { state }: Snapshot,
  { id }: Device,
): (ProfileReport & { readonly atMs: number }) | undefined {
  const key = reportKey({ reporter: DEVICE_REPORTER + id, kind: PROFILE_REPORT_KIND });
  const report = state.reports.get(key);
  if (report === undefined) return undefined;
  const fact = (name: keyof ProfileReport, pattern = WORD): string | undefined => {
    const value = report.data[name];
    return typeof value === 'string' && pattern.test(value) ? value : undefined;
  };
  return {
    atMs: report.receivedAtMs,
    version: fact('version'),
    digest: fact('digest'),
    rejectedRun: fact('rejectedRun'),
    problem: fact('problem', /^\P{Cc}+$/u)
      ?.slice(0, PROBLEM_LENGTH_MAX)
      .toWellFormed(),
    ...perAgent(CODING_AGENTS, (client) => fact(client, CLIENT_VERSION)),
  };
}

/** Compares what one device reports with the profile that it is assigned. */
function itemOf(
  at: ProfileSnapshot,
  profiles: Profiles,
  device: Device,
  { staging, version: wanted }: Staged,
): ProfileDevice {
  const { id, user, name } = device;
  const membership = membershipOf(at, user);
  const assigned = assignVersion(profiles, staging, id, membership.teams)?.version;
  const item = { id, user, name, ...(assigned && { assigned }) };
  const report = reportOf(at, device);
  if (report === undefined) return { ...item, state: 'unreported', exclusions: [] };
  const { version, digest, problem } = report;
  const assignedProfile = profileOf(profiles, assigned ?? '', membership);
  const boundingProfile =
    wanted === undefined ? assignedProfile : profileOf(profiles, wanted, membership);
  const exclusions = PROFILE_AGENTS.flatMap(
    (client) =>
      exclusionOf(client, report[client], boundsOf(boundingProfile?.settings[client] ?? {})) ?? [],
  );
  const isCurrent = version === assigned && digest === assignedProfile?.digest;
  const state = problem !== undefined ? 'rejected' : isCurrent ? 'current' : 'behind';
  const reported = { ...(version && { version }), ...(problem && { problem }) };
  return { ...item, ...reported, state, exclusions, reportedAtMs: report.atMs };
}

/**
 * Scans all devices once. It counts them by state, profile version and client version, and lists
 * those that need attention.
 */
export async function summarizeProfiles(
  at: ProfileSnapshot,
  clock: Clock,
  staged: Staged,
): Promise<FleetProfiles & { readonly users: ArmUsers }> {
  const { profiles } = at;
  const states = { current: 0, behind: 0, rejected: 0, unreported: 0 };
  const versions = new Map<string, number>();
  const assigned = new Map<string, number>();
  const clients = CODING_AGENTS.map((client) => ({ client, counts: new Map<string, number>() }));
  const listed = new Map(ORDER.map((reason) => [reason as string, [] as ProfileDevice[]]));
  /** The version that each user's devices report, or null if they differ. */
  const versionByUser = new Map<string, string | null>();
  let excluded = 0;
  await scan(at, clock, { after: 0 }, (device) => {
    if (profiles === null) return false;
    const item = itemOf(at, profiles, device, staged);
    const { state, version, user } = item;
    const isExcluded = item.exclusions.length > 0;
    states[state] += 1;
    if (isExcluded) excluded += 1;
    if (item.assigned !== undefined) addTo(assigned, item.assigned);
    if (version !== undefined) {
      addTo(versions, version);
      const isMixed = versionByUser.has(user) && versionByUser.get(user) !== version;
      versionByUser.set(user, isMixed ? null : version);
    }
    const report = reportOf(at, device);
    for (const { client, counts } of clients) if (report?.[client]) addTo(counts, report[client]);
    const list = listed.get(isExcluded && state !== 'rejected' ? 'excluded' : state);
    if (list !== undefined && list.length <= LISTED_MAX) list.push(item);
    return true;
  });
  const items = [...listed.values()].flat();
  const usersOf = (version: string | undefined): string[] =>
    [...versionByUser].flatMap(([user, reported]) => (reported === version ? user : []));
  const { current, candidate } = staged.staging?.config ?? {};
  const tallies = clients.map(({ client, counts }) => ({ client, versions: topCounts(counts) }));
  const otherClients = tallies.filter(
    ({ client, versions }) => !isProfileAgent(client) && versions.length > 0,
  );
  return {
    configured: profiles !== null,
    enforceVersions: profiles?.enforceVersions ?? false,
    ...(profiles && releaseFacts(profiles, staged.staging, assigned)),
    states,
    excluded,
    versions: topCounts(versions),
    clients: tallies.flatMap(({ client, versions }) =>
      isProfileAgent(client) ? { client, versions } : [],
    ),
    ...(otherClients.length > 0 && { otherClients }),
    items: items.slice(0, LISTED_MAX),
    more: items.length > LISTED_MAX,
    users: { stable: candidate ? usersOf(current) : [], candidate: usersOf(candidate) },
  };
}

function releaseFacts(
  profiles: Profiles,
  staging: Staging | null,
  assigned: ReadonlyMap<string, number>,
): Pick<FleetProfiles, 'stable' | 'problem' | 'stage'> {
  const stable = stableVersion(profiles, staging);
  const effect = 'so devices keep the profile that they have';
  if (stable === undefined) {
    return { problem: `The release ${profiles.release} is not active yet, ${effect}.` };
  }
  const problem = `profiles.yaml lacks the stable version ${stable}, ${effect}.`;
  const facts = profiles.versions.has(stable) ? { stable } : { stable, problem };
  const { id = '', kind, candidate, share = 0, killed } = staging?.config ?? {};
  if (staging === null || kind === undefined || candidate === undefined || killed) return facts;
  const armOf = (version: string) => ({ version, devices: assigned.get(version) ?? 0 });
  const stage = {
    release: id,
    kind,
    step: staging.step,
    steps: staging.steps,
    share: isPilotStep(profiles, staging) ? 0 : share,
    pilot: kind === 'rollout' ? profiles.pilot : [],
    sinceMs: staging.sinceMs,
    stable: armOf(stable),
    candidate: armOf(candidate),
  };
  return { ...facts, stage };
}

/**
 * Counts who accepted or rejected a candidate. Rejections count per user, who may have many
 * devices.
 */
export async function trialReports(
  at: Snapshot,
  clock: Clock,
  { candidate, runs }: Tried,
): Promise<TrialReports> {
  const rejections = new Map<string, string>();
  const counts = { accepting: 0, others: 0 };
  await scan(at, clock, { after: 0 }, (device) => {
    const report = reportOf(at, device);
    if (report === undefined) return true;
    if (runs.includes(report.rejectedRun ?? '')) rejections.set(device.user, report.problem ?? '');
    counts[report.version === candidate ? 'accepting' : 'others'] += 1;
    return true;
  });
  return { ...counts, rejections: [...rejections.values()] };
}
