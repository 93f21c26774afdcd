/**
 * Validates changes of the kill list, and turns them into stored records and audit events. A kill
 * blocks a target, such as a user or a model, and a lift ends it. Administrators make both; the
 * server also does when a user is renamed, a team changes, a kill expires or a failover loses one.
 */
import type { OverlaidMap } from '#runtime/collections/overlaid-map.js';
import { problemError } from '#runtime/problem.js';
import { type Loss, lossKey } from '#storage/lost-writes.js';
import type { Writes } from '#storage/writes/actor-parts.js';
import { SERVER } from '#storage/writes/audit-event-kinds.js';
import { requireInOrder } from '#storage/writes/object-versions.js';
import { storedName } from '#summaries/displayed-names.js';
import type {
  Kill,
  KillEntry,
  Killed,
  KillTarget,
  KnownKill,
  killList,
  Lift,
  Lifted,
} from './contract.js';
import { KILL_LIST_ENTRIES_MAX, type KillListDraft } from './draft.js';
import { killedEvent, liftedData } from './events.js';
import { coverKill, followLeavers } from './leavers.js';
import { hasLaterLiftNote, isCovered, noteLift } from './lost-kills.js';
import { killListProblems } from './problems.js';
import { LIFTED_KEPT_MS } from './slots.js';
import { isLeaverKill } from './views/leaver-reason.js';
import { endOf, isKillActive, type LinkedKillList, targetKey } from './views/state.js';

/** Expirations per commit. The rest follow on the next poll; no caller waits for them. */
const LIFT_BATCH_MAX = 500;

export const decideKills: Writes<typeof killList, KillListDraft> = {
  kill,
  lift,
  liftExpired,
  followRenames,
  followTeams,
  followLeavers,
  repeatLost,
};

/** The kills to add so that every name of a killed user is covered, up to the list's capacity. */
export function missingKills(
  state: LinkedKillList,
  entries: Pick<OverlaidMap<string, KillEntry>, 'get' | 'size'> & { values(): Iterable<KillEntry> },
  nowMs: number,
): readonly KillEntry[] {
  if (!state.links.hasLinks) return [];
  const missing = new Map<string, KillEntry>();
  for (const entry of entries.values()) {
    if (entry.kind !== 'user' || !isKillActive(entry, nowMs)) continue;
    for (const target of state.targetsOf(entry)) {
      const existing = missing.get(targetKey(target)) ?? entries.get(targetKey(target));
      if (existing === undefined || endOf(existing) < endOf(entry)) {
        missing.set(targetKey(target), { ...entry, ...target });
      }
    }
  }
  // Repeated kills can take the list beyond its limit, and a negative end would count from the
  // back.
  return [...missing.values()].slice(0, Math.max(0, KILL_LIST_ENTRIES_MAX - entries.size));
}

function followRenames(draft: KillListDraft): Lifted {
  const { state, entries, unit } = draft;
  for (const entry of missingKills(state, entries, unit.nowMs)) {
    unit.evidence.record(
      killedEvent(draft, { ...entry, by: SERVER }, entries.get(targetKey(entry))),
    );
    draft.kill({ ...entry, atMs: draft.timeOfKill(entry) });
  }
  return draft.position();
}

/** Stores each kill again whose team has other members now. Gateways then recheck their calls. */
function followTeams(draft: KillListDraft): Lifted {
  const { state, entries, members, unit } = draft;
  for (const stored of members.outdatedKills(state)) {
    const entry = entries.get(targetKey(stored));
    if (entry === undefined || !isKillActive(entry, unit.nowMs)) continue;
    // An earlier write of this batch may have stored the members already.
    if (draft.storedTeams.some(({ name }) => name === entry.id)) continue;
    unit.evidence.record(killedEvent(draft, { ...entry, by: SERVER }, entry));
    draft.kill(entry);
  }
  return draft.position();
}

/**
 * Repeats the kills that a failover or restore has lost, unless they may have been lifted since. It
 * ignores the list's limit: these kills were within it, and none may be dropped.
 */
function repeatLost(draft: KillListDraft, kills: readonly KnownKill[]): Lifted {
  const { state, entries, unit } = draft;
  const liftTimes = state.liftTimes();
  for (const { entry, members, epoch, seenAtMs } of kills) {
    const name = targetKey(entry);
    // A replica that was cut off for longer than lifts are kept cannot rule one out.
    const mayBeLifted =
      seenAtMs + LIFTED_KEPT_MS < unit.nowMs ||
      (liftTimes.get(name) ?? 0) > entry.atMs ||
      hasLaterLiftNote(unit, entry);
    const current = entries.get(name);
    if (mayBeLifted || isCovered(entry, current) || !isKillActive(entry, unit.nowMs)) continue;
    unit.evidence.record(killedEvent(draft, { ...entry, by: SERVER }, current));
    draft.kill(entry, members);
    if (unit.document(lossKey(epoch)) === undefined) {
      const loss: Loss = { epoch, noticedAtMs: unit.nowMs };
      unit.putDocument(lossKey(epoch), JSON.stringify(loss), null);
    }
  }
  draft.settled.push(...kills);
  return draft.position();
}

function kill(draft: KillListDraft, input: Kill): Killed {
  const { seen } = input;
  const targets = draft.state.targetsOf(input);
  const isNewer = (target: KillTarget) => seen !== undefined && isKilledSince(draft, target, seen);
  if (targets.some((target) => wouldShorten(draft, { ...input, ...target }) && isNewer(target))) {
    throw problemError(killListProblems.kill_changed);
  }
  if (targets.some((target) => wouldShorten(draft, { ...input, ...target }))) {
    requireInOrder(draft.unit, input);
  }
  const killed = killOne(draft, input);
  for (const other of targets.slice(1)) {
    const fits = draft.entries.get(targetKey(other)) || draft.entries.size < KILL_LIST_ENTRIES_MAX;
    if (fits) killOne(draft, { ...input, ...other });
  }
  return { ...draft.position(), ...killed };
}

function wouldShorten({ entries }: KillListDraft, input: Kill): boolean {
  const before = entries.get(targetKey(input));
  return input.mayShorten === true && before !== undefined && endOf(input) < endOf(before);
}

function lift(draft: KillListDraft, input: Lift): Lifted {
  const { seen } = input;
  const targets = draft.state.targetsOf(input);
  if (seen !== undefined && targets.some((target) => isKilledSince(draft, target, seen))) {
    throw problemError(killListProblems.kill_changed);
  }
  const all = targets.map((one) => liftOne(draft, { ...input, ...one }));
  const lifted = all.some((one) => one.lifted);
  return { ...draft.position(), lifted, ...(seen !== undefined && { checked: true }) };
}

/** Whether the target has a kill that was stored after that list. Versions need no clock. */
function isKilledSince(
  draft: KillListDraft,
  target: KillTarget,
  seen: NonNullable<Lift['seen']>,
): boolean {
  // The lift of a kill that a failover has lost also keeps that kill from being repeated.
  if (seen.epoch !== draft.unit.epoch) return true;
  const entry = entryToLift(draft, target);
  return entry !== undefined && (draft.entryVersions.get(targetKey(entry)) ?? 0) > seen.version;
}

function killOne(draft: KillListDraft, input: Kill): Omit<Killed, 'epoch' | 'version'> {
  const { nowMs, evidence } = draft.unit;
  const { kind, id, by, expiresAtMs } = input;
  if (expiresAtMs !== undefined && expiresAtMs <= nowMs) {
    throw problemError(killListProblems.kill_already_expired);
  }
  const before = draft.entries.get(targetKey(input));
  const active = before && isKillActive(before, nowMs) ? before : undefined;
  if (active !== undefined && staysDespite(active, input)) {
    coverKill(draft, active, input);
    if (input.confirmsExisting) {
      evidence.record(killedEvent(draft, { ...active, by, reason: input.reason }, active));
      draft.kill(active);
    }
    return { entry: active, outcome: 'kept' };
  }
  if (!before && draft.entries.size >= KILL_LIST_ENTRIES_MAX) {
    const detail = `The kill list is at its limit of ${KILL_LIST_ENTRIES_MAX}. Lift some kills.`;
    throw problemError(killListProblems.kill_list_full, detail);
  }
  evidence.record(killedEvent(draft, input, before));
  const reason = evidence.mask('reason', input.reason);
  const expiry = expiresAtMs === undefined ? {} : { expiresAtMs };
  const atMs = draft.timeOfKill(input);
  const entry: KillEntry = { kind, id, reason, by: by.id, atMs, ...expiry };
  draft.kill(entry);
  return active ? { entry, outcome: 'replaced', replaced: active } : { entry, outcome: 'created' };
}

/** Whether an active kill stays as it is when its target is killed again. */
function staysDespite(active: KillEntry, input: Kill): boolean {
  // A permanent kill replaces a leaver's, so that a reactivation in SCIM cannot lift it.
  if (isLeaverKill(active) && input.expiresAtMs === undefined) return false;
  return input.mayShorten ? endOf(active) === endOf(input) : endOf(active) >= endOf(input);
}

function entryToLift(draft: KillListDraft, target: KillTarget): KillEntry | undefined {
  return draft.entries.get(targetKey(target)) ?? inOtherSpelling(draft, target);
}

function liftOne(draft: KillListDraft, { kind, id, by }: Lift): Lifted {
  const entry = entryToLift(draft, { kind, id });
  if (entry) {
    const data = liftedData(draft, entry, draft.version + 1);
    draft.unit.evidence.record({ kind: 'kill-list.lifted', by, data });
    draft.lift(entry, by.id);
  }
  if (draft.canFailOver) {
    noteLift(draft.unit, entry ?? { kind, id: storedName(kind, id) });
  }
  return { ...draft.position(), lifted: entry !== undefined };
}

/** Finds a kill stored with an untrimmed ID (by an older release) or as `storedName` spells it. */
function inOtherSpelling(
  { entries }: KillListDraft,
  { kind, id }: KillTarget,
): KillEntry | undefined {
  const ids = [id, storedName(kind, id)];
  return [...entries.values()].find((one) => one.kind === kind && ids.includes(one.id.trim()));
}

/** Lifts expired kills. It runs under the stream's lock, so only one replica lifts each. */
function liftExpired(draft: KillListDraft): Lifted {
  const { unit, version } = draft;
  const expired = [...draft.entries.values()]
    .filter((entry) => !isKillActive(entry, unit.nowMs))
    .slice(0, LIFT_BATCH_MAX);
  unit.evidence.recordAll(
    expired.map((entry, index) => ({
      kind: 'kill-list.expired',
      by: SERVER,
      data: liftedData(draft, entry, version + index + 1),
    })),
  );
  for (const entry of expired) draft.lift(entry, '');
  return draft.position();
}
