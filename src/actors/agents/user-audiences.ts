/**
 * Finds the agents that a user may run under `personal` in `workloads.yaml`, and their audiences.
 */
import { httpProblems } from '#http/problems/problems.js';
import { agentOwnersFile } from '#policy/files/agent-owners.js';
import { teamsFile } from '#policy/files/teams-file.js';
import type { Failure } from '#runtime/failure.js';
import { problemFailure } from '#runtime/problem.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { isEnded } from '../devices/generations.js';
import { confirmedTeamsOf } from '../directory/teams.js';
import { isListed } from './issue.js';
import { type Personal, workloadsFile } from './settings.js';
import type { AgentsState } from './state.js';

export function audiencesOf(
  state: AgentsState,
  settings: AcceptedSettings,
  user: string,
  nowMs: number,
): string[] | Failure {
  if (settings.isAwaited) return problemFailure(httpProblems.policy_awaited);
  return [
    ...new Set(personalEntries(state, settings, user, nowMs).flatMap(({ audiences }) => audiences)),
  ];
}

/**
 * Returns the entries that list the user, or whose agent the user owns. As for a device, a group
 * that only a sign-in claims counts only through teams.
 */
export function personalEntries(
  { groups, bindings: links, devices, directory }: AgentsState,
  settings: AcceptedSettings,
  user: string,
  nowMs: number,
): Personal[] {
  const inGroups = groups.inDirectory(user);
  const teams = confirmedTeamsOf(settings.of(teamsFile), { groups, links }, user, nowMs);
  const owns = (agent: string): boolean => {
    const owner = settings.of(agentOwnersFile).get(agent);
    const device = devices.byId.get(owner?.device ?? '');
    if (device?.user !== user) return owner?.user === user;
    const { revocations, endedTokens } = devices;
    return !revocations.has(device.id) && !isEnded({ directory, endedTokens }, device);
  };
  const entries = [...settings.of(workloadsFile).personal.values()];
  return entries.filter((entry) => isListed(entry, inGroups, teams) || owns(entry.agent));
}
