/**
 * Identifies the caller of a gateway once its credential is authenticated: finds the caller's
 * teams, and checks that neither they nor the owners of its agents are blocked.
 */

import type { Caller } from '#client/admissions/admission-types.js';
import { httpProblems } from '#http/problems/problems.js';
import { agentOwnersFile } from '#policy/files/agent-owners.js';
import { teamsFile } from '#policy/files/teams-file.js';
import type { Failure } from '#runtime/failure.js';
import { problemFailure } from '#runtime/problem.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { deviceProblems } from '../devices/problems.js';
import { signInDueAtMs } from '../directory/sign-in-due.js';
import { formerTeamsOf, teamsOf } from '../directory/teams.js';
import { isDeprovisioned } from '../directory/user-block.js';
import type { KillTarget } from '../kill-list/contract.js';
import type { CallerStanding, Identify } from './contract.js';
import { killOf, rejectionOf, revoked, type Snapshot, userRejection } from './standing.js';

/** Returns the caller's teams, and every target whose kill would block the caller. */
export function identify(
  at: Snapshot,
  settings: AcceptedSettings,
  { caller, token, key, targets }: Identify,
): CallerStanding | Failure {
  if (settings.isAwaited) return problemFailure(httpProblems.policy_awaited);
  const rejection = token ? rejectionOf(at, token) : key && userRejection(at, key.user, key);
  if (rejection !== undefined) return rejection;
  const { groups, bindings: links, directory, kills } = at.state;
  const defined = settings.of(teamsFile);
  const teams = teamsOf(defined, { groups, links }, caller.user, caller.chain);
  const former = formerTeamsOf(defined, kills, { groups, links }, caller.user, caller.chain);
  const owners = ownersOf(at, settings, caller);
  const gone = owners.find(({ kind, id }) => kind === 'user' && isDeprovisioned(directory.get(id)));
  if (gone !== undefined) return revoked(`Its owner ${gone.id} was deprovisioned.`);
  const added = [...owners, ...[...teams, ...former].map((id) => ({ kind: 'team', id }))];
  const killed = added.map(({ kind, id }) => killOf(at, kind, id)).find(Boolean);
  if (killed !== undefined) return killed;
  const { user, device } = caller;
  if (user && device && at.nowMs >= signInDueAtMs(settings, at.state, user)) {
    return problemFailure(deviceProblems.device_sign_in_required);
  }
  return { teams, watch: [...targets, ...added] };
}

/** Returns the users and devices that own the chain's agents. A device's user counts too. */
function ownersOf(
  { state }: Snapshot,
  settings: AcceptedSettings,
  { chain = [] }: Pick<Caller, 'chain'>,
): KillTarget[] {
  return chain.flatMap((agent) => {
    const { device, user = state.devices.byId.get(device ?? '')?.user } =
      settings.of(agentOwnersFile).get(agent) ?? {};
    return Object.entries({ device, user }).flatMap(([kind, id]) => (id ? { kind, id } : []));
  });
}
