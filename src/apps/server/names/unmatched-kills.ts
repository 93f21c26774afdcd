/**
 * Finds the kills that block nothing, for the overview, the kill list and `halo kill --wait`.
 *
 * A kill blocks a target, given as a kind and an ID, such as the user `ann`. Any ID is accepted, so
 * that a target can be blocked before it first appears. A misspelled kill therefore looks like a
 * success. Names such as those of models and teams are checked against `KnownNames`. Devices,
 * users, mandates and releases need a lookup each.
 */

import { apiKeys } from '#actors/api-keys/contract.js';
import { decisions } from '#actors/decisions/contract.js';
import { mandateProblems } from '#actors/decisions/mandates/problems.js';
import { devices } from '#actors/devices/contract.js';
import { directory } from '#actors/directory/contract.js';
import { type KillTarget, killList } from '#actors/kill-list/contract.js';
import { intendedKind, patternMistake } from '#actors/kill-list/kinds.js';
import { releases, type TrialKind } from '#actors/releases/contract.js';
import { sessions } from '#actors/sessions/contract.js';
import type { RouteContext } from '#http/routes/route.js';
import { nounOf } from '#policy/names/name-check.js';
import { isNameKind } from '#policy/names/references.js';
import { SimilarNames } from '#policy/names/similar-names.js';
import type { Ask } from '#runtime/actors/contract.js';
import { CodedError } from '#runtime/failure.js';
import { checkTarget, hasUsage, type KnownNames, serverTakenForTool } from './known-names.js';

export interface UnmatchedKill extends KillTarget {
  readonly title: string;
  readonly detail: string;
  /**
   * The kill cannot have been made in advance: what it was meant for exists, and is not blocked.
   */
  readonly isMistake?: true;
}

type Finding = Omit<UnmatchedKill, keyof KillTarget>;

/** The most lookups per search. Kills beyond that, which are the older ones, count as matching. */
const LOOKUPS_MAX = 300;

/** Returns at most `limit` such kills, newest first. With `only`, it examines just that kill. */
export async function findUnmatchedKills(
  { ask, adminTokens }: Pick<RouteContext, 'ask' | 'adminTokens'>,
  known: KnownNames,
  limit: number,
  only?: KillTarget,
): Promise<UnmatchedKill[]> {
  const holders = new Set(adminTokens().map(({ holder }) => holder));
  const entries = (await ask(killList).list()).entries
    .filter(({ causes = [] }) => !causes.some(({ type }) => type === 'deactivation'))
    .filter(({ kind, id }) => kind !== 'user' || !holders.has(id))
    .filter(({ kind, id }) => only === undefined || (kind === only.kind && id === only.id))
    .sort((one, other) => other.atMs - one.atMs);
  const search = new Search(ask, known);
  const found: UnmatchedKill[] = [];
  for (const { kind, id } of await withoutEnrolled(ask, entries)) {
    if (found.length === limit) break;
    const finding = await search.examine({ kind, id });
    if (finding !== undefined) found.push({ kind, id, ...finding });
  }
  return found;
}

/** Drops the kills of existing devices and users, which most kills name, with one call. */
async function withoutEnrolled(ask: Ask, all: readonly KillTarget[]): Promise<KillTarget[]> {
  const idsOf = (wanted: string) => all.filter(({ kind }) => kind === wanted).map(({ id }) => id);
  const { ids, users } = await ask(devices).unknownOf({
    ids: idsOf('device'),
    users: idsOf('user'),
  });
  const unknown = new Map([
    ['device', new Set(ids)],
    ['user', new Set(users)],
  ]);
  return all.filter(({ kind, id }) => unknown.get(kind)?.has(id) ?? true);
}

export function unknownNameDetail(noun: string, suggestion: string | undefined): string {
  return suggestion === undefined
    ? `Halos knows no ${noun} by that name.`
    : `Did you mean ${suggestion}?`;
}

function unknownName(noun: string, id: string, suggestion?: string): Finding {
  return {
    title: `A kill names the unknown ${noun} ${id}`,
    detail: unknownNameDetail(noun, suggestion),
  };
}

/** Examines kills one by one, and counts the lookups toward their limit. */
class Search {
  private lookups = 0;
  private agentLookups = 0;

  constructor(
    private readonly ask: Ask,
    private readonly known: KnownNames,
  ) {}

  async examine(target: KillTarget): Promise<Finding | undefined> {
    const { kind, id } = target;
    const title = `The kill of ${kind} ${id} matches nothing`;
    const meant = intendedKind(kind);
    if (meant !== undefined) {
      return { title, detail: `The kind ${kind} is not built in. Did you mean ${meant}?` };
    }
    const mistake = patternMistake(target);
    if (mistake !== undefined) return { title, detail: `${mistake}.` };
    if (isNameKind(kind) && kind !== 'group') {
      const serverHint = serverTakenForTool(this.known.names, { kind, name: id });
      if (serverHint !== undefined) return { title, detail: `${serverHint}.`, isMistake: true };
      const result = await checkTarget(this.ask, this.known.names, { kind, name: id });
      if (kind === 'agent' && result.status !== 'known' && this.agentLookups++ < LOOKUPS_MAX) {
        const detail = await deviceTakenForAgent(this.ask, id);
        if (detail !== undefined) return { title, detail };
      }
      if (result.status !== 'unknown') return undefined;
      if (kind === 'team' && this.known.retainedTeams.includes(id)) return removedTeam(id);
      return unknownName(nounOf(kind), id, result.suggestion);
    }
    return this.lookups < LOOKUPS_MAX ? this.lookUp(target) : undefined;
  }

  private lookUp({ kind, id }: KillTarget): Promise<Finding | undefined> | undefined {
    const lookUp = LOOKUPS.get(kind);
    if (lookUp !== undefined) this.lookups += 1;
    return lookUp?.(this.ask, id);
  }
}

function removedTeam(name: string): Finding {
  return {
    title: `The killed team ${name} is no longer in teams.yaml`,
    detail: 'Its last members stay blocked, but new members of a renamed team are not.',
    isMistake: true,
  };
}

const LOOKUPS = new Map<string, (ask: Ask, id: string) => Promise<Finding | undefined>>([
  ['device', unknownDevice],
  ['user', unknownUser],
  ['mandate', unknownMandate],
  ['experiment', (ask, id) => mistypedRelease(ask, 'experiment', id)],
  ['rollout', (ask, id) => mistypedRelease(ask, 'rollout', id)],
]);

async function unknownDevice(ask: Ask, id: string): Promise<Finding> {
  const named = await ask(devices).named({ name: id, limit: 2 });
  const [first] = named;
  if (first === undefined)
    return { ...unknownName('device', id), detail: 'No device has this ID.' };
  const whose = named.length > 1 ? 'several devices' : `${first.user}’s device ${first.id}`;
  return {
    title: `The kill of device ${id} matches nothing`,
    detail: `A kill needs a device’s ID, and this is the name of ${whose}.`,
    ...(named.some(({ killed }) => !killed) && { isMistake: true }),
  };
}

/**
 * Returns a correction if a supposed agent is a device, an easy mistake because the kill form
 * starts with the kind `agent`. It is not marked `isMistake`: devices choose their own names, so
 * any device could otherwise raise an alert.
 */
async function deviceTakenForAgent(ask: Ask, name: string): Promise<string | undefined> {
  const [device] = await ask(devices).named({ name, limit: 1 });
  if (device === undefined || (await hasUsage(ask, 'agent', name))) return undefined;
  return `${name} is a device, and no known agent. To stop it, use the kind device.`;
}

async function unknownUser(ask: Ask, user: string): Promise<Finding | undefined> {
  const traces = await Promise.all([
    ask(directory)
      .identityOf(user)
      .then(({ isKnown }) => isKnown),
    ask(sessions).knows(user),
    ask(apiKeys)
      .list({ user, after: '', limit: 1 })
      .then(({ length }) => length > 0),
    hasUsage(ask, 'user', user),
  ]);
  return traces.includes(true) ? undefined : unknownName('user', user);
}

async function unknownMandate(ask: Ask, id: string): Promise<Finding | undefined> {
  try {
    await ask(decisions).mandate(id);
    return undefined;
  } catch (error) {
    if (error instanceof CodedError && error.code === mandateProblems.mandate_unknown.code) {
      return { ...unknownName('mandate', id), detail: 'No mandate has this ID.' };
    }
    throw error;
  }
}

/**
 * Reports a misspelled experiment or rollout. Shadow workers and custom gateways define releases
 * too, so any other unknown name may be valid.
 */
async function mistypedRelease(
  ask: Ask,
  kind: TrialKind,
  id: string,
): Promise<Finding | undefined> {
  const names = (await ask(releases).list(kind)).map(({ name }) => name);
  if (names.includes(id)) return undefined;
  const similar = new SimilarNames(names);
  const suggestion = similar.respelled(id) ?? similar.mistyped(id);
  return suggestion === undefined ? undefined : unknownName(kind, id, suggestion);
}
