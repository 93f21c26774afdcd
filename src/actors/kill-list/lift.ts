/** Decides an administrator's lift, which ends one type of cause under all of a target's names. */
import { problemError } from '#runtime/problem.js';
import { storedName } from '#summaries/displayed-names.js';
import {
  hasCause,
  listedCauses,
  longestCause,
  mergedCauses,
  missingCauses,
  withoutCause,
} from './causes.js';
import { endCauses } from './changes.js';
import type { Causes, CauseType, KillEntry, KillTarget, Lift, Lifted } from './contract.js';
import type { KillListDraft } from './draft.js';
import { applyPendingLeavers } from './leavers.js';
import { noteLift } from './lost-kills.js';
import { killListProblems } from './problems.js';
import { targetKey } from './views/state.js';

export function lift(draft: KillListDraft, input: Lift): Lifted {
  const { seen, by } = input;
  const names = draft.state.targetsOf(input).map((name) => asStored(draft, name));
  const currentCauses = () => names.map((name) => draft.causesOf(name)).reduce(mergedCauses);
  const listed = currentCauses();
  const type = input.cause ?? defaultCause(listed, input);
  if (seen !== undefined && isKilledSince(draft, names, seen)) {
    throw problemError(killListProblems.kill_changed);
  }
  if (longestCause(listed) !== undefined) applyPendingLeavers(draft, names);
  const before = currentCauses();
  // A deactivation that was pending until now is one that the caller cannot have meant.
  const isUnseen = type === 'deactivation' && hasCause(missingCauses(listed, before), type);
  const lifted = hasCause(before, type) && !isUnseen;
  const causes = lifted ? withoutCause(before, type) : before;
  if (lifted)
    endCauses(
      draft,
      names.map((target) => ({ target, causes, type, by })),
    );
  if (!isUnseen) for (const name of names) noteLift(draft, name, type);
  const remaining = listedCauses(causes);
  return {
    ...draft.position(),
    lifted,
    ...(remaining.length > 0 && { remaining }),
    ...(seen !== undefined && { checked: true }),
  };
}

/**
 * The cause that a plain lift ends: a deactivation only if it is the only cause. If it has
 * outlasted an administrator's kill, a lift without `seen` may be a late or repeated attempt to end
 * that kill, and so leaves the deactivation alone.
 */
function defaultCause(causes: Causes, { seen }: Lift): CauseType {
  const isOnlyCause = !hasCause(causes, 'administrator') && hasCause(causes, 'deactivation');
  const mayBeRepeated = causes.isRemainder && seen === undefined;
  return isOnlyCause && !mayBeRepeated ? 'deactivation' : 'administrator';
}

/** Whether a name has a kill that was stored after that list. Versions need no clock. */
export function isKilledSince(
  draft: KillListDraft,
  names: readonly KillTarget[],
  seen: NonNullable<Lift['seen']>,
): boolean {
  // The lift of a kill that a failover has lost also keeps that kill from being repeated.
  if (seen.epoch !== draft.unit.epoch) return true;
  const isNewer = (name: KillTarget) =>
    (draft.entryVersions.get(targetKey(name)) ?? 0) > seen.version;
  return names.some((name) => draft.entryOf(name) !== undefined && isNewer(name));
}

/** The target as its entry spells it, or else as a kill would store it. */
function asStored(draft: KillListDraft, target: KillTarget): KillTarget {
  const { kind } = target;
  const entry = draft.entryOf(target) ?? inOtherSpelling(draft, target);
  return { kind, id: entry?.id ?? storedName(kind, target.id) };
}

/** Finds a kill stored with an untrimmed ID (by an older release) or as `storedName` spells it. */
function inOtherSpelling(
  { entries }: KillListDraft,
  { kind, id }: KillTarget,
): KillEntry | undefined {
  const ids = [id, storedName(kind, id)];
  return [...entries.values()].find((one) => one.kind === kind && ids.includes(one.id.trim()));
}
