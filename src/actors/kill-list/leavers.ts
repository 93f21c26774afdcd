/**
 * Kills the address of a user whom SCIM has deactivated, and lifts that kill after a reactivation.
 * The directory actor decides which addresses these are. An administrator's kill of the same name
 * is never lifted or shortened here.
 */

import type { Kill, KillEntry, KillTarget, Lifted } from './contract.js';
import { KILL_LIST_ENTRIES_MAX, type KillListDraft } from './draft.js';
import { killedEvent, liftedData } from './events.js';
import { noteLift } from './lost-kills.js';
import { isLeaverKill, leaverReason } from './views/leaver-reason.js';
import type { Leaver } from './views/leavers.js';
import { endOf, isKillActive, type LinkedKillList, targetKey } from './views/state.js';

/** Leavers' kills stop at this size of the list, so that an emergency kill always fits. */
const LEAVERS_FILL_MAX = KILL_LIST_ENTRIES_MAX - 1_000;
/** Changes per commit. The rest follow on the next poll. */
const BATCH_MAX = 500;

/** The pending changes that can be applied while the list has `size` entries. */
export function dueLeavers(state: LinkedKillList, size = state.entries.size): Leaver[] {
  const due: Leaver[] = [];
  let room = LEAVERS_FILL_MAX - size;
  for (const leaver of state.leavers.pending.values()) {
    if (leaver.isBlocked && room-- <= 0) continue;
    if (due.push(leaver) === BATCH_MAX) break;
  }
  return due;
}

export function unkilledLeavers({ entries, leavers }: LinkedKillList): string[] {
  if (entries.size < LEAVERS_FILL_MAX) return [];
  return [...leavers.pending.values()].filter((one) => one.isBlocked).map((one) => one.address);
}

export function followLeavers(draft: KillListDraft): Lifted {
  for (const leaver of dueLeavers(draft.state, draft.entries.size)) {
    const { address, version, isBlocked } = leaver;
    // An earlier write of this batch may have applied it.
    if ((draft.leaverKills.get(address)?.version ?? 0) >= version) continue;
    const covered = isBlocked ? block(draft, leaver) : unblock(draft, leaver);
    draft.noteLeaverKill({ address, version, covered });
  }
  return draft.position();
}

/** Returns the administrator's temporary kill that the leaver's kill now covers. */
function block(draft: KillListDraft, { address, user, byType, by }: Leaver): KillEntry | null {
  const target = { kind: 'user', id: address };
  const current = draft.entries.get(targetKey(target));
  if (current !== undefined && current.expiresAtMs === undefined) {
    return draft.leaverKills.get(address)?.covered ?? null;
  }
  const kill = { ...target, reason: leaverReason(user) };
  draft.unit.evidence.record(
    killedEvent(draft, { ...kill, by: { type: byType, id: by } }, current),
  );
  draft.kill({ ...kill, by, atMs: draft.timeOfKill(target) });
  return current ?? null;
}

/** Returns the administrator's temporary kill if it stays covered, by another leaver's kill. */
function unblock(draft: KillListDraft, leaver: Leaver): KillEntry | null {
  const { unit, state, entries } = draft;
  const by = { type: leaver.byType, id: leaver.by };
  let covered = draft.leaverKills.get(leaver.address)?.covered ?? null;
  const restored = covered !== null && isKillActive(covered, unit.nowMs) ? covered : undefined;
  for (const target of state.targetsOf({ kind: 'user', id: leaver.address })) {
    const entry = entries.get(targetKey(target));
    if (entry?.reason !== leaverReason(leaver.user)) continue;
    covered = null;
    if (restored === undefined) {
      const data = liftedData(draft, entry, draft.version + 1);
      unit.evidence.record({ kind: 'kill-list.lifted', by, data });
      draft.lift(entry, by.id);
      if (draft.canFailOver) noteLift(unit, entry);
    } else {
      unit.evidence.record(killedEvent(draft, { ...restored, ...target, by }, entry));
      draft.kill({ ...restored, ...target, atMs: draft.timeOfKill(target) });
    }
  }
  return covered;
}

/** Remembers an administrator's temporary kill of a name that a leaver's kill blocks already. */
export function coverKill(draft: KillListDraft, active: KillEntry, kill: Kill): void {
  const { kind, id, expiresAtMs } = kill;
  const applied = isLeaverKill(active) ? draft.leaverKills.get(id) : undefined;
  if (applied === undefined || expiresAtMs === undefined) return;
  if (applied.covered !== null && endOf(applied.covered) >= expiresAtMs) return;
  const target: KillTarget = { kind, id };
  const reason = draft.unit.evidence.mask('reason', kill.reason);
  const covered = { ...target, reason, by: kill.by.id, atMs: draft.unit.nowMs, expiresAtMs };
  draft.noteLeaverKill({ ...applied, covered });
}
