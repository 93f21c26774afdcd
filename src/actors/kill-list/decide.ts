import type { JsonObject } from '#audit/format/canonical-json.js';
import { canonicalHostPattern } from '#policy/request/resource-groups.js';
import type { OverlaidMap } from '#runtime/collections/overlaid-map.js';
import { problemError } from '#runtime/problem.js';
import { type AuditEvent, eventTime, SERVER } from '#storage/writes/audit-event-kinds.js';
import { Slots } from '#storage/writes/slots.js';
import type { Writes } from '#storage/writes/stream.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { Kill, KillEntry, Killed, KillTarget, killList, Lift, Lifted } from './contract.js';
import type { KilledMembers } from './killed-members.js';
import { killListProblems } from './problems.js';
import { LIFTED_KEPT_MS } from './slots.js';
import {
  isKillActive,
  type KillListRecord,
  type LinkedKillList,
  targetKey,
  toKillAppend,
} from './state.js';

/** Keeps a snapshot within a few megabytes. */
export const KILL_LIST_ENTRIES_MAX = 10_000;

/** Expirations per commit. The rest follow on the next poll; no caller waits for them. */
const LIFT_BATCH_MAX = 500;

/** The list, including the batch's uncommitted changes. */
export class KillListDraft {
  readonly entries;
  version: number;
  private readonly slots;
  private readonly free: Slots;

  constructor(
    readonly state: LinkedKillList,
    readonly unit: OpenUnitOfWork,
    readonly members: KilledMembers,
  ) {
    this.entries = unit.over(state.entries);
    this.version = state.version;
    const { byName, left, next } = state.slots;
    this.slots = unit.over(byName);
    const isFree = (slot: number): boolean =>
      (left.get(slot) ?? unit.nowMs) + LIFTED_KEPT_MS < unit.nowMs;
    this.free = new Slots(left.keys(), isFree, next);
  }

  kill(entry: KillEntry): void {
    const name = targetKey(entry);
    const slot = this.entries.get(name) === undefined ? this.free.take() : this.slots.get(name);
    this.entries.set(name, entry);
    if (slot !== undefined) this.slots.set(name, slot);
    const members = this.members.toStore(this.state, entry);
    const version = this.version + 1;
    this.append({ type: 'kill', version, entry, slot, ...(members && { members }) });
  }

  /** `by` is '' for an expiry. */
  lift({ kind, id }: KillTarget, by: string): void {
    const target = { kind, id };
    const name = targetKey(target);
    const slot = this.slots.get(name);
    const killedAtMs = this.entries.get(name)?.atMs;
    this.entries.delete(name);
    this.slots.delete(name);
    const version = this.version + 1;
    const atMs = this.unit.nowMs;
    this.append({ type: 'lift', version, target, by, atMs, slot, killedAtMs });
  }

  at(): Lifted {
    return { epoch: this.unit.epoch, version: this.version };
  }

  private append(record: KillListRecord): void {
    this.unit.append(toKillAppend(record, this.unit.format));
    this.version = record.version;
  }
}

export const decideKills: Writes<typeof killList, KillListDraft> = {
  kill,
  lift,
  liftExpired,
  followRenames,
  followTeams,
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
  return [...missing.values()].slice(0, KILL_LIST_ENTRIES_MAX - entries.size);
}

function endOf({ expiresAtMs }: KillEntry): number {
  return expiresAtMs ?? Number.POSITIVE_INFINITY;
}

function followRenames(draft: KillListDraft): Lifted {
  const { state, entries, unit } = draft;
  for (const entry of missingKills(state, entries, unit.nowMs)) {
    unit.evidence.record(
      killedEvent(draft, { ...entry, by: SERVER }, entries.get(targetKey(entry))),
    );
    draft.kill({ ...entry, atMs: unit.nowMs });
  }
  return draft.at();
}

/** Stores each kill again whose team has other members now. Gateways then recheck their calls. */
function followTeams(draft: KillListDraft): Lifted {
  const { state, entries, members, unit } = draft;
  for (const stored of members.outdatedKills(state)) {
    const entry = entries.get(targetKey(stored));
    if (entry === undefined || !isKillActive(entry, unit.nowMs)) continue;
    unit.evidence.record(killedEvent(draft, { ...entry, by: SERVER }, entry));
    draft.kill(entry);
  }
  return draft.at();
}

function kill(draft: KillListDraft, input: Kill): Killed {
  const { entry } = killOne(draft, input);
  for (const other of draft.state.targetsOf(input).slice(1)) {
    const fits = draft.entries.get(targetKey(other)) || draft.entries.size < KILL_LIST_ENTRIES_MAX;
    if (fits) killOne(draft, { ...input, ...other });
  }
  return { ...draft.at(), entry };
}

function lift(draft: KillListDraft, input: Lift): Lifted {
  const all = draft.state.targetsOf(input).map((one) => liftOne(draft, { ...input, ...one }));
  return { ...draft.at(), lifted: all.some(({ lifted }) => lifted) };
}

function killOne(draft: KillListDraft, input: Kill): Killed {
  const { nowMs, evidence } = draft.unit;
  const { kind, id, by, expiresAtMs } = input;
  if (expiresAtMs !== undefined && expiresAtMs <= nowMs) {
    throw problemError(killListProblems.kill_already_expired);
  }
  const before = draft.entries.get(targetKey(input));
  if (before && isKillActive(before, nowMs) && before.expiresAtMs === expiresAtMs) {
    return { ...draft.at(), entry: before };
  }
  if (!before && draft.entries.size >= KILL_LIST_ENTRIES_MAX) {
    const detail = `The kill list is at its limit of ${KILL_LIST_ENTRIES_MAX}. Lift some kills.`;
    throw problemError(killListProblems.kill_list_full, detail);
  }
  evidence.record(killedEvent(draft, input, before));
  const reason = evidence.mask('reason', input.reason);
  const expiry = expiresAtMs === undefined ? {} : { expiresAtMs };
  const entry: KillEntry = { kind, id, reason, by: by.id, atMs: nowMs, ...expiry };
  draft.kill(entry);
  return { ...draft.at(), entry };
}

function liftOne(draft: KillListDraft, { kind, id, by }: Lift): Lifted {
  const entry = draft.entries.get(targetKey({ kind, id })) ?? inOtherSpelling(draft, { kind, id });
  if (entry) {
    const data = liftedData(draft, entry, draft.version + 1);
    draft.unit.evidence.record({ kind: 'kill-list.lifted', by, data });
    draft.lift(entry, by.id);
  }
  return { ...draft.at(), lifted: entry !== undefined };
}

/** Finds a kill stored with an untrimmed ID (by an older release) or as a normalized host. */
function inOtherSpelling(
  { entries }: KillListDraft,
  { kind, id }: KillTarget,
): KillEntry | undefined {
  const ids = [id, kind === 'host' ? canonicalHostPattern(id) : id];
  return [...entries.values()].find((one) => one.kind === kind && ids.includes(one.id.trim()));
}

/** Decided under the stream's lock, so that only one replica lifts each entry. */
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
  return draft.at();
}

function killedEvent(
  { version, unit }: KillListDraft,
  { kind, id, reason, by, expiresAtMs }: Kill,
  before: KillEntry | undefined,
): AuditEvent<'kill-list.killed'> {
  return {
    kind: 'kill-list.killed',
    by,
    data: {
      target: { kind, id },
      reason,
      expiresAt: eventTime(expiresAtMs),
      replaced: before ? entryData(before) : null,
      version: version + 1,
      epoch: unit.epoch,
    },
  };
}

function liftedData(
  { unit: { epoch } }: KillListDraft,
  entry: KillEntry,
  version: number,
): AuditEvent<'kill-list.lifted'>['data'] {
  const { kind, id } = entry;
  return { target: { kind, id }, lifted: entryData(entry), version, epoch };
}

function entryData({ reason, by, atMs, expiresAtMs }: KillEntry): JsonObject {
  return { reason, by, at: eventTime(atMs), expiresAt: eventTime(expiresAtMs) };
}
