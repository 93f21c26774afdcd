/**
 * Repeats the kills that a database failover or restore has lost, so that a blocked target does not
 * come back. Storage then has a new epoch (the ID of its history). Each running replica offers the
 * kills that it knew in the old epoch, and only the first to get the lock repeats each.
 */
import { hash } from 'node:crypto';
import { fromJson } from '#runtime/json.js';
import type { DocumentKey } from '#storage/store.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { KillEntry, KillTarget, KnownKill } from './contract.js';
import { storedMembers } from './killed-members.js';
import { LIFTED_KEPT_MS } from './slots.js';
import { endOf, type KillListState, targetKey } from './views/state.js';

const LIFT_NOTE_KIND = 'kill-lift';
/** Kills per commit. The rest follow on the next poll. */
const REPEAT_BATCH_MAX = 500;

/**
 * The kills that this replica has seen. It outlives the replay that follows a change of history.
 */
export class KnownKills {
  private last: { state: KillListState; epoch: string; confirmedAtMs: number } | undefined;
  private readonly missing = new Map<string, KnownKill>();

  /**
   * Compares each complete state with the last, and notes the kills that a new epoch lacks.
   * `storeTimeMs` is 0 directly after a replay.
   */
  observe(state: KillListState, epoch: string, storeTimeMs: number): void {
    const { last } = this;
    this.last = { state, epoch, confirmedAtMs: storeTimeMs || (last?.confirmedAtMs ?? 0) };
    if (last === undefined || last.epoch === epoch) return;
    for (const [name, entry] of last.state.entries) {
      if (isCovered(entry, state.entries.get(name))) continue;
      const members = storedMembers(last.state, entry);
      this.missing.set(name, { entry, members, epoch: last.epoch, seenAtMs: last.confirmedAtMs });
    }
  }

  nextBatch(): KnownKill[] {
    return [...this.missing.values()].slice(0, REPEAT_BATCH_MAX);
  }

  /** Forgets the kills that a commit has repeated, or has found unnecessary to repeat. */
  settle(kills: readonly KnownKill[]): void {
    for (const { entry } of kills) this.missing.delete(targetKey(entry));
  }
}

/** Whether the current kill lasts as long as the known one, or has replaced it on purpose. */
export function isCovered(known: KillEntry, current: KillEntry | undefined): boolean {
  return current !== undefined && (endOf(current) >= endOf(known) || current.atMs > known.atMs);
}

interface LiftNote {
  readonly epoch: string;
  readonly atMs: number;
}

export function liftNoteKey(target: KillTarget): DocumentKey {
  return { kind: LIFT_NOTE_KIND, id: hash('sha256', targetKey(target)) };
}

/**
 * Stores a note of a lift, so that the kill is not repeated. The lift of a lost kill finds nothing
 * to lift, so the stream alone would have no trace of it.
 */
export function noteLift(unit: OpenUnitOfWork, target: KillTarget): void {
  const note: LiftNote = { epoch: unit.epoch, atMs: unit.nowMs };
  unit.putDocument(liftNoteKey(target), JSON.stringify(note), unit.nowMs + LIFTED_KEPT_MS);
}

/**
 * Whether a kill was lifted after it was made. A lift in the new epoch always is, whatever the two
 * servers' clocks show.
 */
export function hasLaterLiftNote(unit: OpenUnitOfWork, entry: KillEntry): boolean {
  const body = unit.document(liftNoteKey(entry));
  if (body === undefined) return false;
  const { epoch, atMs } = fromJson(body) as LiftNote;
  return epoch === unit.epoch || atMs > entry.atMs;
}
