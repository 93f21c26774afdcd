/**
 * Repeats the kills that a database failover or restore has lost, so that a blocked target does not
 * come back. Storage then has a new epoch (the ID of its history). Each running replica offers the
 * kills that it knew in the old epoch, and only the first to get the lock repeats each.
 */
import { hash } from 'node:crypto';
import { fromJson } from '#runtime/json.js';
import type { DocumentKey } from '#storage/store.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { longestCause, missingCauses } from './causes.js';
import type { Cause, Causes, CauseType, KillTarget, KnownKill } from './contract.js';
import type { KillListDraft } from './draft.js';
import { storedMembers } from './killed-members.js';
import { LIFTED_KEPT_MS } from './slots.js';
import { causesOf } from './views/kill-causes.js';
import { type LinkedKillList, targetKey } from './views/state.js';

const LIFT_NOTE_KIND = 'kill-lift';
/** Kills per commit. The rest follow on the next poll. */
const REPEAT_BATCH_MAX = 500;

/**
 * The kills that this replica has seen. It outlives the replay that follows a change of history.
 */
export class KnownKills {
  private last: { state: LinkedKillList; epoch: string; confirmedAtMs: number } | undefined;
  private readonly missing = new Map<string, KnownKill>();

  /**
   * Compares each complete state with the last, and notes the kills that a new epoch lacks.
   * `storeTimeMs` is 0 directly after a replay.
   */
  observe(state: LinkedKillList, epoch: string, storeTimeMs: number): void {
    const { last } = this;
    this.last = { state, epoch, confirmedAtMs: storeTimeMs || (last?.confirmedAtMs ?? 0) };
    if (last === undefined || last.epoch === epoch) return;
    for (const [name, entry] of last.state.entries) {
      const causes = causesOf(last.state, entry);
      const current = causesOf(state, state.entries.get(name));
      if (longestCause(lostCauses(causes, current)) === undefined) continue;
      const members = storedMembers(last.state, entry);
      const seenAtMs = last.confirmedAtMs;
      this.missing.set(name, { entry, causes, members, epoch: last.epoch, seenAtMs });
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

/** The known causes that are missing now. A later administrator's kill has replaced an earlier. */
export function lostCauses(known: Causes, current: Causes): Causes {
  const missing = missingCauses(current, known);
  const isReplaced = (current.administrator?.atMs ?? 0) > (known.administrator?.atMs ?? 0);
  return isReplaced ? { ...missing, administrator: null } : missing;
}

interface LiftNote {
  readonly epoch: string;
  readonly atMs: number;
}

function liftNoteKey(target: KillTarget, type: CauseType): DocumentKey {
  // No kind contains a colon, so the two types never share a key.
  const name = type === 'administrator' ? targetKey(target) : `${type}:${targetKey(target)}`;
  return { kind: LIFT_NOTE_KIND, id: hash('sha256', name) };
}

export function liftNoteKeys(target: KillTarget): DocumentKey[] {
  const own = liftNoteKey(target, 'administrator');
  return target.kind === 'user' ? [own, liftNoteKey(target, 'deactivation')] : [own];
}

/**
 * Stores a note of a lift, so that the cause is not repeated. The lift of a lost kill finds nothing
 * to lift, so the stream alone would have no trace of it.
 */
export function noteLift(draft: KillListDraft, target: KillTarget, type: CauseType): void {
  if (!draft.canFailOver) return;
  const { unit } = draft;
  const note: LiftNote = { epoch: unit.epoch, atMs: unit.nowMs };
  unit.putDocument(liftNoteKey(target, type), JSON.stringify(note), unit.nowMs + LIFTED_KEPT_MS);
}

/**
 * Whether a cause was lifted after it began. A lift in the new epoch always is, whatever the two
 * servers' clocks show.
 */
export function hasLaterLiftNote(
  unit: OpenUnitOfWork,
  target: KillTarget,
  type: CauseType,
  cause: Cause,
): boolean {
  const body = unit.document(liftNoteKey(target, type));
  if (body === undefined) return false;
  const { epoch, atMs } = fromJson(body) as LiftNote;
  return epoch === unit.epoch || atMs > cause.atMs;
}
