/**
 * Turns the history that a restore loses into a list of changes to repeat or to report. Without
 * them, restoring a backup would undo every later kill and revocation.
 *
 * Each lost record yields its changes (`changes.ts`). Restrictions that an earlier restore lost are
 * added, duplicates are dropped, and so is whatever the restored server has already done. Pure.
 */
import type { Fields } from '#actors/audit-chain/cli/source.js';
import {
  endsRestriction,
  isRepeat,
  type Redo,
  type RedoContext,
  type Repeat,
} from '#storage/writes/redo.js';
import { changesOf, grantIds, textAt } from './changes.js';
import type { LostHistory } from './lost-history.js';
import { timeOf } from './runs.js';

export interface PlanOptions extends Omit<RedoContext, 'isLost'> {
  /** Whether the kept log can have records from after the restore. */
  readonly isServing: boolean;
}

type ChangesIn = (records: readonly Fields[]) => Redo[];

/**
 * Returns the changes in their original order. Even one that was undone later is repeated, because
 * it can leave a permanent effect.
 */
export function planRedo(history: LostHistory, options: PlanOptions): Redo[] {
  const { latest, keptEvents, unchained } = history;
  const afterFork = keptEvents.filter(({ seq }) => Number(seq) > (latest?.forkSeq ?? Infinity));
  // On PostgreSQL, an event that waited to be chained at the restore point is in both histories.
  const keptRefs = new Set(keptEvents.map(({ ref }) => ref));
  const chained = latest?.events.map(({ fields }) => fields) ?? [];
  const lost = [...chained, ...unchained].filter(({ ref }) => !keptRefs.has(ref));
  const lostGrants = grantIds(lost);
  const context = { isLost: (id: string) => lostGrants.has(id), ...options };
  const changesIn: ChangesIn = (records) => records.flatMap((one) => changesOf(one, context));

  // A former primary is exported after the new one has begun to serve, so its last record is later.
  const endTime = latest?.end.servedUntil ?? '';
  const isNew = (fields: Fields): boolean => options.isServing && timeOf({ fields }) > endTime;
  const lostRefs = new Set<unknown>(chained.map(({ ref }) => ref));
  const own = afterFork.filter(({ ref }) => !lostRefs.has(ref));
  const changes = [...abandonedRestrictions(history, lost, changesIn), ...changesIn(lost)];
  const revived = changesIn(own.filter((one) => !isNew(one)));
  // The lost history can have repeated an adjustment that the backup has too.
  const counted = revived.filter((redo) => isRepeat(redo) && redo.isCumulative);
  const since = [...counted, ...condensed(changesIn(own.filter(isNew)))];
  return [...withoutDone(condensed(changes), since), ...revivedGrants(revived, changes)];
}

/** Turns the repeated grants into reports, for a history that may lack their revocation. */
export function withoutGrants(redos: readonly Redo[], advice: string): Redo[] {
  return redos.map((redo) =>
    isRepeat(redo) && redo.grants
      ? { target: redo.target, what: redo.what, advice, needsAcceptance: false }
      : redo,
  );
}

/**
 * The restrictions that an earlier restore lost, and that nothing has repeated or changed since.
 * They concern what only that history created, or were unknown to that restore.
 */
function abandonedRestrictions(
  { abandoned, keptEvents }: LostHistory,
  lost: readonly Fields[],
  changesIn: ChangesIn,
): Redo[] {
  const seen = new Set([...lost, ...keptEvents].map(({ ref }) => ref));
  const decided = [...lost, ...keptEvents];
  return abandoned.flatMap(({ events }) => {
    const own = events.filter(({ ref }) => !seen.has(ref)).map(({ fields }) => fields);
    const since = textAt(own[0], 'chained_at');
    const later = changesIn(decided.filter((fields) => timeOf({ fields }) >= since));
    const repeats = changesIn(own).filter(isRepeat);
    const settled = targetsOf([...later.filter(isRepeat), ...repeats.filter(endsRestriction)]);
    for (const fields of own) seen.add(fields['ref']);
    for (const fields of own) decided.push(fields);
    return repeats.filter(({ target }) => !settled.has(target));
  });
}

/** Reports the backup's grants that an earlier restore, to an older backup, had taken away. */
function revivedGrants(revived: readonly Redo[], changes: readonly Redo[]): Redo[] {
  const changed = targetsOf(changes.filter(isRepeat));
  const last = new Map(revived.map((redo) => [redo.target, redo]));
  const advice = 'was lost in an earlier restore, and applies again';
  return [...last.values()]
    .filter(({ grants, target }) => grants && !changed.has(target))
    .map(({ target, what }) => ({ target, what, advice, needsAcceptance: true }));
}

/** Drops a report that a later change outdates, and a change that equals the one before it. */
function condensed(redos: readonly Redo[]): Redo[] {
  const last = new Map(redos.map((redo) => [redo.target, redo]));
  const previous = new Map<string, string>();
  return redos.filter((redo) => {
    if (!isRepeat(redo)) return last.get(redo.target) === redo && redo.advice !== '';
    const isSame = previous.get(redo.target) === keyOf(redo) && !redo.isCumulative;
    previous.set(redo.target, keyOf(redo));
    return !isSame;
  });
}

/**
 * Drops the changes that were already repeated, and the grants whose target has changed since the
 * restore. So a second run is safe, and undoes no later decision.
 */
function withoutDone(redos: readonly Redo[], since: readonly Redo[]): Redo[] {
  const waiting = new Map<string, Repeat[]>();
  for (const redo of redos.filter(isRepeat)) {
    const list = waiting.get(redo.target) ?? [];
    list.push(redo);
    waiting.set(redo.target, list);
  }
  const done = new Set<Redo>();
  const changed = new Set<string>();
  for (const change of since.filter(isRepeat)) {
    const list = waiting.get(change.target) ?? [];
    const at = list.findIndex((redo) => keyOf(redo) === keyOf(change));
    if (at < 0) changed.add(change.target);
    for (const redo of list.splice(0, at + 1)) done.add(redo);
  }
  const advice = 'skipped, because it has changed since the restore';
  return redos
    .filter((redo) => !done.has(redo))
    .flatMap((redo) => (changed.has(redo.target) ? withoutGrants([redo], advice) : redo));
}

function keyOf({ what, calls }: Repeat): string {
  return JSON.stringify([what, calls]);
}

function targetsOf(redos: readonly Redo[]): Set<string> {
  return new Set(redos.map(({ target }) => target));
}
