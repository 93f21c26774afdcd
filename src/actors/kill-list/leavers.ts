/**
 * Makes a deactivation in SCIM a cause of the kill of that user's address, and ends the cause after
 * a reactivation. The directory actor decides which addresses these are.
 */

import { hasCause, longestCause, missingCauses, withLeaver, withoutExpired } from './causes.js';
import { addCause, copyCauses, endCauses } from './changes.js';
import type { KillTarget, Lifted } from './contract.js';
import { KILL_LIST_ENTRIES_MAX, type KillListDraft } from './draft.js';
import { noteLift } from './lost-kills.js';
import { causesOf, hasLaterLeaver } from './views/kill-causes.js';
import { leaverReason } from './views/leaver-reason.js';
import type { Leaver } from './views/leavers.js';
import type { LinkedKillList } from './views/state.js';

/** Leavers' kills stop at this size of the list, so that an emergency kill always fits. */
const LEAVERS_FILL_MAX = KILL_LIST_ENTRIES_MAX - 1_000;
/** Changes per commit. The rest follow on the next poll. */
const BATCH_MAX = 500;

const userTarget = (id: string): KillTarget => ({ kind: 'user', id });

function needsEntry(state: LinkedKillList, { address, isBlocked }: Leaver): boolean {
  return isBlocked && state.find('user', address) === undefined;
}

/** The pending changes that can be applied while the list has `size` entries. */
export function dueLeavers(state: LinkedKillList, size = state.entries.size): Leaver[] {
  const due: Leaver[] = [];
  let capacity = LEAVERS_FILL_MAX - size;
  for (const leaver of state.leavers.pending.values()) {
    if (needsEntry(state, leaver) && capacity-- <= 0) continue;
    if (due.push(leaver) === BATCH_MAX) break;
  }
  return due;
}

export function unkilledLeavers(state: LinkedKillList): string[] {
  if (state.entries.size < LEAVERS_FILL_MAX) return [];
  const pending = [...state.leavers.pending.values()];
  return pending.filter((one) => needsEntry(state, one)).map((one) => one.address);
}

/**
 * The addresses whose deactivation began or ended behind an administrator's permanent kill, without
 * a new version of the list, as in 2.0. Drops all others from `unreviewed` as it scans.
 */
export function unlistedLeavers(state: LinkedKillList): string[] {
  const { unreviewed } = state.leavers;
  const unlisted: string[] = [];
  for (const address of unreviewed) {
    if (!isUnlisted(state, address)) unreviewed.delete(address);
    else if (unlisted.push(address) === BATCH_MAX) break;
  }
  return unlisted;
}

function isUnlisted(state: LinkedKillList, address: string): boolean {
  if (!hasLaterLeaver(state, address)) return false;
  const causes = causesOf(state, state.find('user', address));
  if (longestCause(causes) !== causes.administrator) return false;
  const stored = state.storedCauses.get(address)?.causes.deactivations ?? [];
  return causes.deactivations.length !== stored.length;
}

export function followLeavers(draft: KillListDraft): Lifted {
  for (const address of unlistedLeavers(draft.state)) {
    // An earlier write of this batch may have stored the causes.
    if (!hasLaterLeaver(draft, address)) continue;
    const target = userTarget(address);
    const causes = draft.causesOfIdentity(target);
    for (const name of draft.namesThatFit(target)) {
      // `causesOf` already has the deactivation, of which the audit log has no event yet.
      const deactivations = draft.storedCauses.get(name.id)?.causes.deactivations ?? [];
      const recorded = { ...draft.causesOf(name), deactivations };
      copyCauses(draft, name, { causes, atMs: draft.entryOf(name)?.atMs }, recorded);
    }
  }
  for (const leaver of dueLeavers(draft.state, draft.entries.size)) applyLeaver(draft, leaver);
  return draft.position();
}

/** Applies the pending changes of a killed user's names, so that a lift leaves no gap. */
export function applyPendingLeavers(draft: KillListDraft, names: readonly KillTarget[]): void {
  for (const { kind, id } of names) {
    const leaver = kind === 'user' ? draft.state.leavers.pending.get(id) : undefined;
    if (leaver !== undefined) applyLeaver(draft, leaver);
  }
}

function applyLeaver(draft: KillListDraft, leaver: Leaver): void {
  const { address, version, isBlocked } = leaver;
  // An earlier write of this batch may have applied it.
  if ((draft.leaverKills.get(address)?.version ?? 0) >= version) return;
  const target = userTarget(address);
  const by = { type: leaver.byType, id: leaver.by };
  const before = draft.causesOfIdentity(target);
  const causes = withLeaver(withoutExpired(before, draft.unit.nowMs), leaver);
  const type = 'deactivation';
  if (isBlocked) {
    const cause = { reason: leaverReason(leaver.user) };
    for (const name of draft.namesThatFit(target))
      addCause(draft, name, { causes, type, cause, by });
  } else if (hasCause(missingCauses(causes, before), type)) {
    const names = draft.state.targetsOf(target);
    endCauses(
      draft,
      names.map((name) => ({ target: name, causes, type, by })),
    );
    for (const name of names) noteLift(draft, name, type);
  }
  draft.noteApplied(leaver);
}
