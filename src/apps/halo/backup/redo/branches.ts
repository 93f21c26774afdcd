/**
 * Traces the records that a restore loses back to the place where they fork from the kept log.
 *
 *     0 … 40 ─┬─ 41 … 45    the kept log: a backup up to 40, and what was written since the restore
 *             └─ 41 … 90    a branch: what the old data wrote after the backup
 *
 * Each restore adds a fork, so one sequence number can belong to several records, and only hashes
 * tell them apart. A branch is put together from the runs (`runs.ts`) of all sources.
 */
import type { ReadRecord } from '#audit/verifier/record-line.js';
import type { KeptHistory } from './kept-history.js';
import type { KeptRecord } from './kept-log.js';
import {
  eventsIn,
  fingerprintAt,
  fingerprintOf,
  type Piece,
  pieceEndingAt,
  type Run,
  timeOf,
} from './runs.js';

/** The records that lead from the kept log to the end of one run. */
export interface Branch {
  readonly end: Run;
  /** The last record that the branch shares with the kept log, as far as that is known. */
  readonly forkSeq: number;
  readonly events: readonly ReadRecord[];
  /** The parts of runs that it consists of, newest first. */
  readonly pieces: readonly Piece[];
  /** A sentence for each part of the branch that the sources lack. */
  readonly gaps: readonly string[];
  /** Whether the branch has another first record, and so belongs to another audit log. */
  readonly isForeign: boolean;
}

/**
 * Whether the branch ends before that record, or has another in its place. The latter happens if
 * one backup is restored twice, and the branch is from before the first restore.
 */
export function lacks({ pieces }: Branch, { seq, hash }: Omit<KeptRecord, 'time'>): boolean {
  const piece = pieces.findLast(({ toSeq }) => seq <= toSeq);
  if (piece === undefined) return true;
  const fingerprint = fingerprintAt(piece.run, seq);
  return fingerprint !== undefined && fingerprint !== fingerprintOf(hash);
}

/** What lies before a piece: another piece, or the fork. `gap` describes any missing records. */
type Step = { readonly gap?: string } & (
  | { readonly piece: Piece }
  | { readonly forkSeq: number; readonly isForeign?: boolean }
);

export class Branches {
  /** `runs` are those of all sources, and `signedRuns` the signed ones, newest first. */
  constructor(
    private readonly keptHistory: KeptHistory,
    private readonly runs: readonly Run[],
    private readonly signedRuns: readonly Run[],
  ) {}

  /** Follows the hashes back from `end` to the kept log. */
  async trace(end: Run): Promise<Branch> {
    const pieces: Piece[] = [];
    const gaps: string[] = [];
    let step: Step = { piece: { run: end, toSeq: end.last.seq } };
    while ('piece' in step) {
      pieces.push(step.piece);
      step = await this.stepBack(step.piece, end);
      if (step.gap !== undefined) gaps.push(step.gap);
    }
    const { forkSeq, isForeign = false } = step;
    return { end, forkSeq, events: eventsIn(pieces, forkSeq), pieces, gaps, isForeign };
  }

  private async stepBack(piece: Piece, end: Run): Promise<Step> {
    const forkSeq = await this.keptHistory.lastIn(piece);
    if (forkSeq !== undefined) return { forkSeq };
    const { first } = piece.run;
    const { knownFrom } = this.keptHistory;
    // The fork is among kept records whose hashes no source has.
    if (knownFrom > 0 && first.seq <= knownFrom + 1) {
      const gap =
        `${end.source.name} cannot be compared with the restored audit log, because no source ` +
        `has the archive with its record ${knownFrom}`;
      return { forkSeq: knownFrom - 1, gap };
    }
    if (first.seq === 0) return { forkSeq: -1, isForeign: true };
    const parent = pieceEndingAt(this.runs, first.seq - 1, first.prevHash);
    return parent === undefined ? this.stepOverGap(first) : { piece: parent };
  }

  /** No source has the record before `next`. The newest lost run before it is the best guess. */
  private async stepOverGap(next: ReadRecord): Promise<Step> {
    for (const run of this.signedRuns) {
      const last = { seq: run.last.seq, time: timeOf(run.last) };
      if (last.seq < next.seq && last.time <= timeOf(next) && (await this.keptHistory.isLost(run)))
        return { piece: { run, toSeq: last.seq }, gap: gapText(last, next) };
    }
    const last = await this.keptHistory.lastBefore(next);
    return { forkSeq: last?.seq ?? next.seq - 1, gap: gapText(last, next) };
  }
}

function gapText(last: Omit<KeptRecord, 'hash'> | undefined, next: ReadRecord): string {
  const from = last?.time || 'the restore point';
  return (
    `no source or archive has the audit records from ${from} to ${timeOf(next)} ` +
    `(before record ${next.seq})`
  );
}
