/**
 * Kill list state: the stream's records and their pure transitions. Each record carries the version
 * it produces, assigned under the stream's lock, so that all replicas agree.
 *
 * Storage keeps only the latest record of each key, and a slot is such a key.
 * A kill occupies a slot, and its lift replaces it there; the slot is later reused. The stream thus
 * holds active and recently lifted kills, not the full history. Records from before slots existed
 * have no key and are retained, as are later records of the same kill, because a lift must not be
 * removed before its kill.
 */

import type { Bindings } from '#identity/bindings/state.js';
import { indexTeams, type Members, type Teams } from '#policy/files/teams-file.js';
import type { Followed } from '#runtime/streams/followed.js';
import { decodeEnvelope, encodeFields } from '#storage/envelope.js';
import type { Append, StoredRecord } from '#storage/store.js';
import { StoreError } from '#storage/store-error.js';
import type { KillEntry, KillTarget } from '../contract.js';
import { KillSlots } from '../slots.js';
import { KILL_CAUSES_STREAM, readCauses, type StoredCauses } from './kill-causes.js';
import { LeaverKills } from './leaver-kills.js';

export const KILL_LIST_STREAM = 'kill-list';

/** One change. `version` is the list's version after it. */
export type KillListRecord =
  | {
      readonly type: 'kill';
      readonly version: number;
      readonly entry: KillEntry;
      readonly slot: number | undefined;
      /** For a team: its members in `teams.yaml`. */
      readonly members?: Members;
    }
  | {
      readonly type: 'lift';
      readonly version: number;
      readonly target: KillTarget;
      /** The name of the admin token or user that lifted the kill, or '' for an expiry. */
      readonly by: string;
      readonly atMs: number;
      readonly slot: number | undefined;
      /** When the target was last killed. Undefined in records that predate slots. */
      readonly killedAtMs: number | undefined;
    };

/** A view of the kill list, built by `applyKillRecord`. */
export class KillListState {
  version = 0;
  /** Changes since the last broadcast. Replayed records are not broadcast. */
  readonly pendingBroadcast: KillListRecord[] = [];
  readonly entries = new Map<string, KillEntry>();
  /** For each entry, the version at which it was last stored. */
  readonly entryVersions = new Map<string, number>();
  readonly slots = new KillSlots();
  /** Maps each killed team's name to an index of only that team, with its last known members. */
  readonly killedTeams = new Map<string, Teams>();

  /** Advances another module's copy of the list, which is otherwise read-only. */
  follow(stored: StoredRecord): KillListRecord {
    return applyKillRecord(this, stored);
  }

  find(kind: string, id: string): KillEntry | undefined {
    return this.entries.get(targetKey({ kind, id }));
  }

  /** Whether the target has a kill that has not expired. */
  isKilled(kind: string, id: string, storeTimeMs: number): boolean {
    if (this.entries.size === 0) return false;
    const entry = this.find(kind, id);
    return entry !== undefined && isKillActive(entry, storeTimeMs);
  }
}

/** The kill-list actor's view: a kill of a user applies to every name of the identity. */
export class LinkedKillList extends KillListState {
  readonly leavers = new LeaverKills();
  readonly storedCauses = new Map<string, StoredCauses>();
  readonly leaverKills = this.leavers.applied;
  readonly latestLeavers = this.leavers.latest;
  /** The last lift in each slot, or of each target without one. Expirations do not count. */
  private readonly lifts = new Map<number | string, readonly [name: string, atMs: number]>();

  constructor(readonly links: Followed<Bindings>) {
    super();
  }

  apply(stored: StoredRecord): void {
    if (stored.stream === KILL_CAUSES_STREAM) {
      const causes = readCauses(stored);
      this.storedCauses.set(causes.user, causes);
      return;
    }
    if (stored.stream !== KILL_LIST_STREAM) {
      this.leavers.apply(stored);
      return;
    }
    const record = applyKillRecord(this, stored);
    this.pendingBroadcast.push(record);
    if (record.type !== 'lift' || record.by === '') return;
    const name = targetKey(record.target);
    this.lifts.set(record.slot ?? name, [name, record.atMs]);
  }

  /** When each target was last lifted, as far back as the stream has lifts. */
  liftTimes(): Map<string, number> {
    return new Map([...this.lifts.values()].sort(([, one], [, other]) => one - other));
  }

  /** The target, and for a user the identity's other names. */
  targetsOf({ kind, id }: KillTarget): readonly KillTarget[] {
    return (kind === 'user' ? this.links.namesOf(id) : [id]).map((one) => ({ kind, id: one }));
  }
}

export function isKillActive(entry: KillEntry, storeTimeMs: number): boolean {
  return entry.expiresAtMs === undefined || storeTimeMs < entry.expiresAtMs;
}

/** Returns a target's key in maps. It is unambiguous, because a kind contains no slash. */
export function targetKey({ kind, id }: KillTarget): string {
  return `${kind}/${id}`;
}

export function applyKillRecord(state: KillListState, stored: StoredRecord): KillListRecord {
  const record = decodeKillRecord(stored.body);
  state.version = record.version;
  const isKilled = record.type === 'kill';
  const name = targetKey(isKilled ? record.entry : record.target);
  const { atMs } = isKilled ? record.entry : record;
  const gone = state.slots.note(name, { slot: record.slot, isKilled, atMs });
  // The slot was reused before this replica read the previous target's lift.
  if (gone !== undefined) removeKill(state, gone);
  if (!isKilled) {
    removeKill(state, name);
    return record;
  }
  const { entry, members } = record;
  state.entries.set(name, entry);
  state.entryVersions.set(name, record.version);
  if (members) state.killedTeams.set(entry.id, indexTeams([{ ...members, name: entry.id }]));
  else if (entry.kind === 'team') state.killedTeams.delete(entry.id);
  return record;
}

function removeKill({ entries, entryVersions, killedTeams }: KillListState, key: string): void {
  const entry = entries.get(key);
  if (entry?.kind === 'team') killedTeams.delete(entry.id);
  entries.delete(key);
  entryVersions.delete(key);
}

export function toKillAppend(record: KillListRecord): Append {
  return {
    stream: KILL_LIST_STREAM,
    key: record.slot === undefined ? null : `slot/${record.slot}`,
    body: encodeFields(record.type, fieldsOf(record)),
  };
}

function fieldsOf(record: KillListRecord): Readonly<Record<string, unknown>> {
  const { version, slot = null } = record;
  if (record.type === 'kill') {
    const { kind, id, reason, by, atMs, expiresAtMs = null } = record.entry;
    const { members } = record;
    return { version, kind, id, reason, by, atMs, expiresAtMs, slot, ...(members && { members }) };
  }
  const { kind, id } = record.target;
  const { by, atMs, killedAtMs = null } = record;
  return { version, kind, id, by, atMs, slot, killedAtMs };
}

export function decodeKillRecord(body: string): KillListRecord {
  const { type, fields } = decodeEnvelope(body);
  if (type !== 'kill' && type !== 'lift')
    throw new StoreError('incompatible', 'The kill list stream contains an unknown record.');
  if (!Number.isSafeInteger(fields[0])) {
    throw new StoreError('incompatible', 'A kill record has an unknown format.');
  }
  if (type === 'lift') {
    const [version, kind, id, by, atMs] = fields as [number, string, string, string, number];
    const [slot, killedAtMs] = fields.slice(5).map((one) => (one as number | null) ?? undefined);
    return { type, version, target: { kind, id }, by, atMs, slot, killedAtMs };
  }
  const [version, kind, id, reason, by, atMs, expiresAtMs] = fields as [
    number,
    string,
    string,
    string,
    string,
    number,
    number | null,
  ];
  const expiry = expiresAtMs === null ? {} : { expiresAtMs };
  const slot = (fields[7] as number | null | undefined) ?? undefined;
  const members = fields[8] as Members | undefined;
  const entry = { kind, id, reason, by, atMs, ...expiry };
  return { type: 'kill', version, entry, slot, ...(members && { members }) };
}
