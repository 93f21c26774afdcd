/**
 * The agents actor decides whether an agent gets an access token, and whether a token is still
 * valid. It also resolves a caller's teams. The HTTP threads sign and verify the tokens.
 *
 * Owns the `revocations` stream, and the rows that stop a workload token from being replayed. One
 * catch-up read covers everything that can end a token. A batch of exchanges is one commit, with
 * its audit records. After a crash the state is replayed; issued tokens are not stored.
 *
 * A workload is a CI job or a pod, which exchanges its platform’s token for a Halos token. A
 * "personal" agent acts for a user instead, and is listed under `personal` in `workloads.yaml`.
 */

import { packAuthentication, stillAllowed } from '#identity/auth-cache.js';
import { agentOwnersFile } from '#policy/files/agent-owners.js';
import { teamsFile } from '#policy/files/teams-file.js';
import type { ActorDefinition } from '#runtime/actors/actor.js';
import type { OverlaidMap } from '#runtime/collections/overlaid-map.js';
import { hasPart } from '#runtime/collections/part-index.js';
import type { Random } from '#runtime/random.js';
import type { ReadContext } from '#runtime/streams/stream-behavior.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import type { Reads, SettingsEnvironment } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import { Slots } from '#storage/writes/slots.js';
import type { StorageTypes } from '#storage/writes/storage-types.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { signInDueAtMs } from '../directory/sign-in-due.js';
import {
  confirmedTeamsOf,
  membersByTeam,
  teamsLedBy,
  teamsOf,
  unconfirmedTeamsOf,
} from '../directory/teams.js';
import { currentNameOf } from '../directory/user-block.js';
import { KILL_LIST_STREAM } from '../kill-list/views/state.js';
import { type AgentSummary, agents, type Revocation, type Revoke } from './contract.js';
import { identify } from './identify.js';
import { exchange, type Issuing, isListed, issuePersonal, isWorkload } from './issue.js';
import { replayRows } from './replay.js';
import { workloadsFile } from './settings.js';
import { killOf, rejectionOf, type Snapshot } from './standing.js';
import {
  AGENT_VIEWS,
  AgentsState,
  applyAgentsRecord,
  REVOCATION_KEPT_MS,
  REVOCATIONS_STREAM,
  revocationRecord,
} from './state.js';
import { audiencesOf, personalEntries } from './user-audiences.js';

export interface AgentsEnvironment extends SettingsEnvironment {
  readonly random: Random;
}

interface AgentsDraft extends Issuing {
  readonly revocations: OverlaidMap<string, Revocation>;
  readonly slots: Slots;
}

/** Results this close to the token's expiry are not cached. Must exceed `CACHED_MAX_MS`. */
const NEAR_END_MS = 60_000;

export function agentsActor(environment: AgentsEnvironment): ActorDefinition {
  return streamActor(agents, environment, () => ({
    follows: [REVOCATIONS_STREAM, KILL_LIST_STREAM],
    appendsTo: [REVOCATIONS_STREAM],
    shares: AGENT_VIEWS,
    emptyState: (views) => new AgentsState(views),
    apply: applyAgentsRecord,
    reads: readsOf(environment),
    draft: (state: AgentsState, unit: OpenUnitOfWork) => draftOf(state, unit, environment),
    writes: {
      exchange: {
        rows: ({ subject, actor }) => [subject, actor].filter(isWorkload).flatMap(replayRows),
        decide: exchange,
      },
      issuePersonal,
      revoke,
    },
    broadcast: (state) => state.outdated.take(),
    inspect: (state) => ({ revocations: state.revocations.size }),
  }));
}

function readsOf(environment: AgentsEnvironment): Reads<typeof agents, AgentsState> {
  const { store, random, settings } = environment;
  const incarnation = Buffer.from(random.bytes(8)).toString('hex');
  return {
    check: (state, token, context) => {
      const isLasting = token.exp * 1000 - context.storeTimeMs > NEAR_END_MS;
      return (
        rejectionOf(snapshotOf(state, context), token) ??
        packAuthentication('', isLasting ? 'lasting' : 'once')
      );
    },
    identify: (state, input, context) => identify(snapshotOf(state, context), settings, input),
    personalScope: ({ groups, bindings: links }, { agent, user, device }, context) => {
      const entry = settings.of(workloadsFile).personal.get(agent);
      const owner = settings.of(agentOwnersFile).get(agent);
      if (entry === undefined) return null;
      const teams = confirmedTeamsOf(
        settings.of(teamsFile),
        { groups, links },
        user,
        context.storeTimeMs,
      );
      const isOwner = owner?.user === user || owner?.device === device;
      return isOwner || isListed(entry, groups.inDirectory(user), teams) ? entry.scope : null;
    },
    audiencesOf: (state, user, context) => audiencesOf(state, settings, user, context.storeTimeMs),
    personalAgents: (state, user, context) =>
      personalEntries(state, settings, user, context.storeTimeMs).map(({ agent }) => agent),
    teamsUnder: ({ groups, bindings: links }, { teams, users }) =>
      [...new Set([...users, ...groups.signIns.byUser.keys()])].map(
        (user) => [user, teamsOf(teams, { groups, links }, user)] as const,
      ),
    teamMembers: ({ groups, bindings: links }) => [
      ...membersByTeam(settings.of(teamsFile), { groups, links }),
    ],
    signInName: (state, user) => {
      const last = state.groups.signIns.latest(state.bindings.namesOf(user));
      return currentNameOf(state, last?.user ?? user);
    },
    ledTeams: ({ groups, bindings: links }, user) =>
      teamsLedBy(settings.of(teamsFile), { groups, links }, user),
    unconfirmedTeams: ({ groups, bindings: links }, user, context) =>
      unconfirmedTeamsOf(settings.of(teamsFile), { groups, links }, user, context.storeTimeMs),
    signInDue: (state, user) => {
      const dueAtMs = signInDueAtMs(settings, state, user);
      return Number.isFinite(dueAtMs) ? dueAtMs : null;
    },
    teams: (state, { user }, context) => {
      const teams = settings.of(teamsFile);
      const userTeams = new Set(
        teamsOf(teams, { groups: state.groups, links: state.bindings }, user),
      );
      const isKilled = (name: string) =>
        killOf(snapshotOf(state, context), 'team', name) !== undefined;
      const isKnown = (group: string): boolean =>
        state.groups.has(group) || state.groups.signIns.has(group);
      return teams.all
        .filter(({ name }) => user === undefined || userTeams.has(name))
        .map(({ models, ...team }) => ({
          ...team,
          ...(models && { models }),
          unknownGroups: team.groups.filter((group) => !isKnown(group)),
          killed: isKilled(team.name),
        }));
    },
    memberNames: ({ groups, kills }) => {
      const names = groups.names();
      const claimed = groups.signIns.groupNames;
      const retainedTeams = [...kills.killedTeams.keys()];
      return { ...names, groups: [...new Set([...names.groups, ...claimed])], retainedTeams };
    },
    stillAllowed: (_state, _none, { position }) => stillAllowed(store, incarnation, position),
    revocations: (state, { after, limit }, { storeTimeMs }) =>
      [...state.revocations.values()]
        .filter(({ jti, expiresAtMs }) => jti > after && storeTimeMs < expiresAtMs)
        .sort((one, other) => (one.jti < other.jti ? -1 : 1))
        .slice(0, limit),
    list: (state, { after, limit, prefix = '', part = '' }, context) =>
      summaries(snapshotOf(state, context), settings)
        .filter(({ name }) => name > after && name.toLowerCase().startsWith(prefix))
        .filter(({ name }) => hasPart(name.toLowerCase(), part))
        .slice(0, limit),
  };
}

function snapshotOf(state: AgentsState, { storeTimeMs }: ReadContext<StorageTypes>): Snapshot {
  return { state, revocations: state.revocations, nowMs: storeTimeMs };
}

/** Lists every agent that `workloads.yaml` or the file of agent owners names, sorted by name. */
function summaries(at: Snapshot, settings: AcceptedSettings): readonly AgentSummary[] {
  const { workloads, personal } = settings.of(workloadsFile);
  const owners = settings.of(agentOwnersFile);
  const byAgent = Map.groupBy(workloads, ({ agent }) => agent);
  const names = new Set([...byAgent.keys(), ...personal.keys(), ...owners.keys()]);
  return [...names].sort().map((name) => {
    const owner = owners.get(name);
    return {
      name,
      ...(owner === undefined ? {} : { owner }),
      workloads: byAgent.get(name)?.map((workload) => workload.name) ?? [],
      personal: personal.has(name),
      killed: killOf(at, 'agent', name) !== undefined,
    };
  });
}

function draftOf(
  state: AgentsState,
  unit: OpenUnitOfWork,
  environment: AgentsEnvironment,
): AgentsDraft {
  const { random, settings } = environment;
  const { nowMs } = unit;
  const isFree = (slot: number): boolean => nowMs >= (state.bySlot.get(slot)?.expiresAtMs ?? 0);
  return {
    state,
    unit,
    nowMs,
    random,
    revocations: unit.over(state.revocations),
    slots: new Slots(state.bySlot.keys(), isFree, state.nextSlot),
    workloads: settings.of(workloadsFile),
    owners: settings.of(agentOwnersFile),
    teams: settings.of(teamsFile),
  };
}

/** Revokes a token. If it is already revoked, returns that revocation and records nothing. */
function revoke(draft: AgentsDraft, { jti, reason, by }: Revoke): Revocation {
  const { unit, nowMs, revocations } = draft;
  const before = revocations.get(jti);
  if (before !== undefined && nowMs < before.expiresAtMs) return before;
  unit.evidence.record({ kind: 'agent-token.revoked', by, data: { jti, reason } });
  const expiresAtMs = nowMs + REVOCATION_KEPT_MS;
  const revoked = { jti, reason, by: by.id, revokedAtMs: nowMs, expiresAtMs };
  revocations.set(jti, revoked);
  unit.append(revocationRecord(draft.slots.take(), revoked));
  return revoked;
}
