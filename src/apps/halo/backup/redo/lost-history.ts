/**
 * Finds the audit records that a restore loses, and whether the sources have all of them.
 *
 * The sources (`sources.ts`) are read as runs of records, and the runs that a trusted key has
 * signed are traced back to the restored, or "kept", log (`branches.ts`). The branch that was
 * current before the restore holds the changes to repeat. Anything that suggests missing records,
 * such as a gap, a damaged source or no proof of where the log ended, becomes a "doubt" that the
 * operator must accept.
 */
import type { Fields } from '#actors/audit-chain/cli/source.js';
import { KIND_CHECKPOINT, KIND_RESTORE_ACCEPTED } from '#audit/format/format.js';
import { isRecord } from '#runtime/json.js';
import { DAY_MS } from '#runtime/time/units.js';
import { isRepeat } from '#storage/writes/redo.js';
import { type Branch, Branches, type KeptLog } from './branches.js';
import { changesOf, enteredEpoch, KIND_RETIRED, textAt } from './changes.js';
import {
  fingerprintAt,
  type ReadSource,
  type Run,
  readSource,
  TrustedKeys,
  timeOf,
} from './runs.js';
import type { LogSource } from './sources.js';

/** How long a final export is trusted. An older one is more likely from an earlier restore. */
const FINAL_FOR_MS = DAY_MS;

export interface LostHistory {
  /** The history that was current just before the restore. Undefined if no source has one. */
  readonly latest: Branch | undefined;
  /** Histories that earlier restores left behind. */
  readonly abandoned: readonly Branch[];
  /** The kept log's events after the oldest fork. */
  readonly keptEvents: readonly Fields[];
  readonly unchained: readonly Fields[];
  /** When the last record that is not lost was written; empty if that is unknown. */
  readonly restorePoint: string;
  /** The reasons why changes may be missing. */
  readonly doubts: readonly string[];
}

/**
 * Reads the sources, and returns the lost history. `publishedSeq` is a record that it is known to
 * have reached.
 */
export async function findLostHistory(
  kept: KeptLog,
  sources: readonly LogSource[],
  nowMs: number,
  publishedSeq = -1,
): Promise<LostHistory> {
  const isOld = ({ endsBefore = Infinity }: LogSource): boolean => endsBefore <= kept.head.seq;
  const older = sources.filter(isOld);
  older.sort((one, other) => (other.endsBefore ?? 0) - (one.endsBefore ?? 0));
  const read: ReadSource[] = [];
  // Archives can go back for years, so ever more of them are read until no gap is left.
  for (let batch = sources.filter((source) => !isOld(source)); ; ) {
    for (const source of batch) read.push(await readSource(source));
    // A record beyond the head counts as lost, so the head must be newer than what was read.
    await kept.catchUp();
    const search = new HistorySearch(kept, read, nowMs);
    const latest = await search.latest();
    if (older.length === 0 || !latest?.gaps.length) return search.finish(latest, publishedSeq);
    batch = older.splice(0, read.length);
  }
}

/** Whether the operator relies on the source to have the newest records. */
function isRelied({ role }: LogSource): boolean {
  return role === 'named' || role === 'current';
}

/** Whether the branch ends as `halo audit export --final` ends a log, and did so recently. */
function isFinal({ events, end: { last } }: Branch, nowMs: number): boolean {
  const event = events.at(-1);
  if (event?.kind !== KIND_RETIRED) return false;
  const isAtEnd = last.kind === KIND_CHECKPOINT && last.seq === event.seq + 1;
  return isAtEnd && nowMs - Date.parse(timeOf(last)) <= FINAL_FOR_MS;
}

/**
 * Whether another restore has followed the one that this final export was for. Each restore starts
 * one epoch, so a second new epoch reveals it.
 */
function isRestoredAgain({ events, end }: Branch, keptEvents: readonly Fields[]): boolean {
  const retired = textAt(events.at(-1)?.fields, 'data.epoch');
  const later = keptEvents.filter((fields) => textAt(fields, 'at') > end.servedUntil);
  const epochs = later.map(enteredEpoch).filter((epoch) => epoch !== '' && epoch !== retired);
  return new Set(epochs).size > 1;
}

/** One evaluation of the sources that have been read so far. */
class HistorySearch {
  private readonly branches: Branches;
  /** The signed runs, newest first. */
  private readonly ends: Run[] = [];
  private readonly doubts = new Set<string>();

  constructor(
    private readonly kept: KeptLog,
    private readonly read: readonly ReadSource[],
    private readonly nowMs: number,
  ) {
    const runs = read.flatMap((one) => one.runs);
    const keys = new TrustedKeys(kept.keys, runs);
    for (const run of runs.filter(({ source }) => source.role !== 'kept')) {
      const signed = keys.signedPart(run);
      if (signed !== undefined) this.ends.push(signed);
      const isLast = read.some((one) => one.runs.at(-1) === run);
      if (signed !== run && isLast)
        this.reject(run, 'has records that this log’s key did not sign');
    }
    this.ends.sort(
      (one, other) =>
        Date.parse(timeOf(other.last)) - Date.parse(timeOf(one.last)) ||
        other.last.seq - one.last.seq ||
        Number(isRelied(other.source)) - Number(isRelied(one.source)),
    );
    this.branches = new Branches(kept, runs, this.ends);
  }

  /** Finds the branch that was current just before the restore. */
  async latest(): Promise<Branch | undefined> {
    const whole = this.read.find(({ source, fault }) => source.isWhole && !fault)?.runs.at(-1);
    const preferred = this.ends.filter((run) => run === whole);
    // The newest records in a server's sink are from after the restore.
    for (const run of this.kept.isServing ? this.ends : []) {
      if (await this.branches.isLost(run)) preferred.push(run);
    }
    const others = this.ends.filter(({ source }) => !this.kept.isServing || isRelied(source));
    for (const run of [...preferred, ...others]) {
      const branch = await this.branches.trace(run);
      if (!branch.isForeign) return branch;
      this.reject(run, 'is from another audit log');
    }
    return undefined;
  }

  async finish(latest: Branch | undefined, publishedSeq: number): Promise<LostHistory> {
    const abandoned = await this.abandoned(latest);
    const forks = [latest ?? [], abandoned].flat().map(({ forkSeq }) => forkSeq);
    const keptEvents = await this.branches.keptEventsAfter(Math.min(this.kept.head.seq, ...forks));
    for (const gap of latest?.gaps ?? []) this.doubts.add(gap);
    this.checkSources(latest);
    if (latest !== undefined) await this.checkEnd(latest, keptEvents, publishedSeq);
    else if (this.doubts.size === 0)
      this.doubtAfter(this.kept.isServing ? '' : this.kept.head.time);
    const fork = await this.kept.at(latest?.forkSeq ?? this.kept.head.seq);
    return {
      latest,
      abandoned,
      keptEvents,
      unchained: this.read.flatMap(({ source, unchained }) => (isRelied(source) ? unchained : [])),
      restorePoint: fork?.time ?? '',
      doubts: [...this.doubts],
    };
  }

  /** Finds the other lost branches that can be traced without a gap. */
  private async abandoned(latest: Branch | undefined): Promise<Branch[]> {
    const found: Branch[] = [];
    const traced = latest === undefined ? [] : [latest.end];
    for (const run of this.ends) {
      const { seq } = run.last;
      const isCovered = traced.some((one) => fingerprintAt(one, seq) === fingerprintAt(run, seq));
      if (isCovered || !(await this.branches.isLost(run))) continue;
      traced.push(run);
      const branch = await this.branches.trace(run);
      if (branch.isForeign) this.reject(run, 'is from another audit log');
      else if (branch.gaps.length === 0) found.push(branch);
    }
    return found;
  }

  /**
   * Adds a doubt for an unusable run, if the operator named its source or it is current data with
   * changes. Data that a new setup has created in place of the lost data usually forbids nothing.
   */
  private reject({ source, events }: Run, why: string): void {
    const context = { nowMs: 0, isLost: () => true };
    const hasChanges = events.some(({ fields }) => changesOf(fields, context).some(isRepeat));
    if (source.role === 'named' || (source.role === 'current' && hasChanges)) {
      this.doubts.add(`${source.name} ${why}`);
    }
  }

  /** Adds a doubt for each damaged source, unless the history is known beyond the damage. */
  private checkSources(latest: Branch | undefined): void {
    for (const { source, runs, fault } of this.read) {
      if (fault === undefined || !isRelied(source)) continue;
      const lastSeq = runs.at(-1)?.last.seq;
      if (lastSeq === undefined && source.role === 'current') continue;
      const isPassed = latest?.end.source.isWhole || (latest?.end.last.seq ?? -1) > (lastSeq ?? 0);
      if (lastSeq === undefined || !isPassed) this.doubts.add(fault);
    }
  }

  /** Adds a doubt unless the branch is known to reach the end of the lost history. */
  private async checkEnd(latest: Branch, keptEvents: readonly Fields[], publishedSeq: number) {
    const { kept } = this;
    const { source, last } = latest.end;
    if (source.isWhole) return;
    const accepted = keptEvents.filter(
      (fields) => fields['kind'] === KIND_RESTORE_ACCEPTED && timeOf({ fields }) > timeOf(last),
    );
    const published = accepted.map(({ data }) => (isRecord(data) ? Number(data['lost_to']) : -1));
    const isShort = last.seq < Math.max(publishedSeq, ...published);
    const endsReplacedData = this.ends.some(
      (run) => run.source.role === 'current' && run.last.hash === last.hash,
    );
    const isComplete = !isShort && (endsReplacedData || isFinal(latest, this.nowMs));
    if (kept.isServing) {
      if (!isComplete) await this.doubtUntilRestore(latest);
      else if (isRestoredAgain(latest, keptEvents)) {
        this.doubts.add(`${source.name} is the final export of an earlier restore or failover`);
      }
      return;
    }
    const isOutdated = latest.forkSeq < kept.head.seq && timeOf(last) < kept.head.time;
    if (isOutdated) this.doubtAfter(kept.head.time);
    else if (!isComplete) this.doubtAfter(timeOf(last));
  }

  private async doubtUntilRestore({ end: { last }, forkSeq }: Branch): Promise<void> {
    // A source without a lost record can be from before the backup, or from after the restore.
    if (forkSeq >= last.seq) return this.doubtAfter('');
    const resumed = (await this.kept.at(forkSeq + 1))?.time ?? '';
    const when = resumed > timeOf(last) ? ` (${resumed})` : '';
    this.doubtAfter(`${timeOf(last)} and before the restore${when}`);
  }

  private doubtAfter(time: string): void {
    const since = time || 'the restore point';
    this.doubts.add(`no source is known to have the audit records after ${since}`);
  }
}
