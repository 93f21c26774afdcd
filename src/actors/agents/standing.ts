/**
 * Checks whether an agent token is still valid. A token can be derived from another, and its
 * "chain" lists all its ancestors. Its "root" is the workload, device or session that got the first
 * one. A link that delegates to a sub-agent also has an `actor`: the token that proved that agent’s
 * identity. The token is rejected if any of these is revoked, killed or deprovisioned.
 */

import type { Condition, Failure } from '#runtime/failure.js';
import { problemFailure } from '#runtime/problem.js';
import { isEnded } from '../devices/generations.js';
import { userBlockOf } from '../directory/user-block.js';
import { hasEnded } from '../sessions/views/state.js';
import type { Root } from './claims.js';
import type { Revocation, Standing } from './contract.js';
import { agentProblems } from './problems.js';
import type { AgentsState } from './state.js';

/** The state at one time; a write batch supplies its own overlay as `revocations`. */
export interface Snapshot {
  readonly state: AgentsState;
  readonly revocations: { get(jti: string): Revocation | undefined };
  readonly nowMs: number;
}

/** Returns why the token is rejected now, or undefined if it is valid. */
export function rejectionOf(at: Snapshot, { exp, halo }: Standing): Failure | undefined {
  if (at.nowMs >= exp * 1000) {
    return problemFailure(agentProblems.agent_token_expired, 'The token has expired.');
  }
  for (const { agent, jti, actor } of halo.chain) {
    // Older releases accepted a derived token as a sub-agent’s proof, and marked it with `via`. Any
    // service that had received the sub-agent’s token could have derived one, so it is not trusted.
    if (actor?.via !== undefined)
      return revoked(`Token ${jti} has a derived actor proof.`, 'token_revoked');
    const ids = actor === undefined ? [jti] : [jti, actor.jti];
    const revokedId = ids.find((id) => at.nowMs < (at.revocations.get(id)?.expiresAtMs ?? 0));
    if (revokedId !== undefined) return revoked(`Token ${revokedId} was revoked.`, 'token_revoked');
    const found = killOf(at, 'agent', agent) ?? (actor && rootRejection(at, actor.root));
    if (found !== undefined) return found;
  }
  return rootRejection(at, halo.root);
}

/** Returns the failure `agent_killed` if the target is on the kill list. */
export function killOf(at: Snapshot, kind: string, id: string): Failure | undefined {
  if (!at.state.kills.isKilled(kind, id, at.nowMs)) return undefined;
  const detail = `${kind}/${id} is on the kill list.`;
  return { ...problemFailure(agentProblems.agent_killed, detail), target: { kind, id } };
}

/** Returns why the workload, session or device that began a chain is no longer accepted. */
function rootRejection(at: Snapshot, root: Root): Failure | undefined {
  const { devices, sessions, directory } = at.state;
  const { type, id } = root;
  if (type === 'workload') return killOf(at, type, id);
  if (type === 'session') {
    const session = sessions.byId.get(id);
    if (session === undefined) return revoked(`Session ${id} has ended.`);
    const ended = hasEnded(at.state, session, at.nowMs);
    return (
      userRejection(at, session.user, root) ??
      (ended ? revoked(`Session ${id} has ended.`) : undefined)
    );
  }
  const device = devices.byId.get(id);
  if (device === undefined) return revoked(`Device ${id} does not exist.`);
  const ended =
    devices.revocations.has(id) || isEnded({ directory, endedTokens: devices.endedTokens }, device);
  return (
    userRejection(at, device.user, root) ??
    (ended ? revoked(`Device ${id} was revoked.`) : killOf(at, type, id))
  );
}

/**
 * Returns why a user's credentials are rejected, if they are. Kills are checked under every linked
 * name, because a kill is copied to a new name only later. A deprovisioning is already stored for
 * each name.
 */
export function userRejection(
  at: Snapshot,
  user: string,
  { generation }: Pick<Root, 'generation'>,
): Failure | undefined {
  const block = userBlockOf(at.state, user, at.nowMs, generation);
  if (block?.cause === 'deprovisioned') return revoked(`User ${user} was deprovisioned.`);
  return block && killOf(at, 'user', block.name);
}

/**
 * Returns the failure `agent_token_revoked`. After `token_revoked` a new token can be issued, so
 * gateways tell the client to get one.
 */
export function revoked(detail: string, condition: Condition = 'holder_ended'): Failure {
  return { ...problemFailure(agentProblems.agent_token_revoked, detail), condition };
}
