/**
 * The kill list as one batch of writes sees it: the committed list, with the batch's changes on
 * top. `kill` and `lift` raise the list's version and append a record to the batch, so that the
 * batch's next write already sees the change. `decide.ts` decides which changes to make.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Members, Team } from '#policy/files/teams-file.js';
import type { Slots } from '#storage/writes/slots.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { entryOf, longestCause, mergedCauses, NO_CAUSES } from './causes.js';
import type { Causes, KillEntry, KillTarget, KnownKill, Lifted } from './contract.js';
import { type KilledMembers, membersOf } from './killed-members.js';
import { freeSlotsOf } from './slots.js';
import { causesOf, causesRecord } from './views/kill-causes.js';
import { type LeaverKill, leaverKillRecord } from './views/leaver-kills.js';
import type { Leaver } from './views/leavers.js';
import {
  type KillListRecord,
  type LinkedKillList,
  targetKey,
  toKillAppend,
} from './views/state.js';

/**
 * The maximum number of active kills, which keeps a snapshot of the list within a few megabytes.
 */
export const KILL_LIST_ENTRIES_MAX = 10_000;

export class KillListDraft {
  /** The active kills, by `targetKey`. */
  readonly entries;
  /** The version of the list at which each target was last killed, by `targetKey`. */
  readonly entryVersions;
  /** The last deactivation or reactivation that was applied to each user, by address. */
  readonly leaverKills;
  readonly latestLeavers;
  /** The causes of users' kills, by name. Read them with `causesOf`. */
  readonly storedCauses;
  /** The list's version. Every kill and every lift raises it by one. */
  version: number;
  /** The kills from before a failover that this batch has repeated, or found no need to repeat. */
  readonly settled: KnownKill[] = [];
  /** The killed teams whose members this batch stores with the kill. */
  readonly storedTeams: Team[] = [];
  /** The slot (`slots.ts`) of each active kill, by `targetKey`. */
  private readonly slots;
  private readonly freeSlots: Slots;

  constructor(
    readonly state: LinkedKillList,
    readonly unit: OpenUnitOfWork,
    readonly members: KilledMembers,
    /** Whether storage can lose writes while replicas run. */
    readonly canFailOver: boolean,
  ) {
    this.entries = unit.over(state.entries);
    this.entryVersions = unit.over(state.entryVersions);
    this.leaverKills = unit.over(state.leavers.applied);
    this.latestLeavers = state.latestLeavers;
    this.storedCauses = unit.over(state.storedCauses);
    this.version = state.version;
    this.slots = unit.over(state.slots.byName);
    this.freeSlots = freeSlotsOf(state.slots, unit.nowMs);
  }

  /**
   * The time of a new kill, which is never before that of the kill that it replaces. Storage keeps
   * only the last kill, which must void every approval that the replaced kill voided, even if the
   * clock was set back.
   */
  timeOfKill(target: KillTarget): number {
    return Math.max(this.unit.nowMs, this.entries.get(targetKey(target))?.atMs ?? 0);
  }

  entryOf(target: KillTarget): KillEntry | undefined {
    return this.entries.get(targetKey(target));
  }

  causesOf(target: KillTarget): Causes {
    return causesOf(this, this.entryOf(target));
  }

  /** The causes of the target's kill, and for a user those under the identity's other names. */
  causesOfIdentity(target: KillTarget): Causes {
    const names = this.state.targetsOf(target);
    return names.map((name) => this.causesOf(name)).reduce(mergedCauses);
  }

  /** The target, and those of its other names that have an entry or can get one. */
  *namesThatFit(target: KillTarget): Generator<KillTarget> {
    for (const name of this.state.targetsOf(target)) {
      const fits = this.entryOf(name) !== undefined || this.entries.size < KILL_LIST_ENTRIES_MAX;
      if (fits || name.id === target.id) yield name;
    }
  }

  /** Stores the entry that these causes call for. If it replaces an entry, it keeps that slot. */
  kill(target: KillTarget, causes: Causes, atMs: number, knownMembers?: Members): void {
    const entry = entryOf(target, causes, atMs);
    if (entry === undefined) throw new TypeError('A kill needs a cause.');
    this.storeCauses(target, causes, entry);
    const name = targetKey(entry);
    const version = this.version + 1;
    const isNew = this.entries.get(name) === undefined;
    const slot = isNew ? this.freeSlots.take() : this.slots.get(name);
    const members = this.storeMembers(entry) ?? knownMembers;
    this.entries.set(name, entry);
    this.entryVersions.set(name, version);
    if (slot !== undefined) this.slots.set(name, slot);
    this.append({ type: 'kill', version, entry, slot, ...(members && { members }) });
  }

  /** Returns a killed team's members, which are stored with the kill. Other kills have none. */
  private storeMembers(entry: KillEntry): Members | undefined {
    const team = this.members.toStore(this.state, entry);
    if (team === undefined) return undefined;
    this.storedTeams.push(team);
    return membersOf(team);
  }

  /** Lifts a kill. `by` is '' for an expiry. */
  lift({ kind, id }: KillTarget, by: string): void {
    const target = { kind, id };
    const name = targetKey(target);
    const slot = this.slots.get(name);
    const killedAtMs = this.entries.get(name)?.atMs;
    this.storeCauses(target, NO_CAUSES, undefined);
    this.entries.delete(name);
    this.slots.delete(name);
    const version = this.version + 1;
    const atMs = this.unit.nowMs;
    this.append({ type: 'lift', version, target, by, atMs, slot, killedAtMs });
  }

  /** Notes that the causes now reflect a deactivation or a reactivation. */
  noteApplied({ address, version }: Leaver): void {
    const target = { kind: 'user', id: address };
    const causes = this.causesOf(target);
    const covered = this.leaverKills.get(address)?.covered ?? null;
    this.putLeaverKill({ address, version, covered });
    this.storeCauses(target, causes, this.entryOf(target));
  }

  private storeCauses(
    { kind, id }: KillTarget,
    causes: Causes,
    entry: KillEntry | undefined,
  ): void {
    if (kind !== 'user') return;
    const { administrator } = causes;
    const isCovered = administrator !== null && longestCause(causes) !== administrator;
    const covered = isCovered ? { kind, id, ...administrator } : null;
    const applied = this.leaverKills.get(id);
    const leaverVersion = applied?.version ?? 0;
    if (!isDeepStrictEqual(covered, applied?.covered ?? null)) {
      this.putLeaverKill({ address: id, version: leaverVersion, covered });
    }
    // A record is never removed, so an ordinary kill, which its entry describes, gets none.
    const isOrdinary =
      applied === undefined &&
      this.storedCauses.get(id) === undefined &&
      causes.deactivations.length === 0 &&
      causesOf(this, entry).deactivations.length === 0;
    if (isOrdinary) return;
    const stored = { user: id, leaverVersion, causes };
    this.storedCauses.set(id, stored);
    this.unit.append(causesRecord(stored));
  }

  private putLeaverKill(applied: LeaverKill): void {
    this.leaverKills.set(applied.address, applied);
    this.unit.append(leaverKillRecord(applied));
  }

  /** Returns the list's position after the changes so far. */
  position(): Lifted {
    return { epoch: this.unit.epoch, version: this.version };
  }

  private append(record: KillListRecord): void {
    this.unit.append(toKillAppend(record));
    this.version = record.version;
  }
}
