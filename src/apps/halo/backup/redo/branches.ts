/**
 * Traces where a history of audit records forks from the restored audit log.
 *
 * Each restore forks the log: the restored data continues from the backup's last record, and the
 * records that the old data wrote after it become a lost branch. So the sources form a tree, in
 * which a sequence number can belong to several records. The log that the restored data has is the
 * "kept" log. `Branches.trace` starts at the end of a run (`runs.ts`), and follows the hashes back
 * until it reaches a kept record. It reports any stretch that no source has as a gap.
 */
import type { Fields } from '#actors/audit-chain/cli/source.js';
import type { ReadRecord } from '#audit/verifier/record-line.js';
import { fingerprintAt, fingerprintOf, type Run, timeOf } from './runs.js';

export interface KeptRecord {
  readonly seq: number;
  readonly hash: string;
  /** When the record was chained. Empty if that is unknown. */
  readonly time: string;
}

/** The audit log of the restored data: a backup's, or that of a server which runs on it. */
export interface KeptLog {
  /** Whether a server runs on the data, so that the log can have records from after the restore. */
  readonly isServing: boolean;
  readonly head: KeptRecord;
  /** The oldest record that `at` returns. The ones before it must come from the sources. */
  readonly oldest: KeptRecord;
  /** The public keys that have signed it, by ID. */
  readonly keys: ReadonlyMap<string, string>;
  /** Moves `head` to the newest record. */
  catchUp(): Promise<void>;
  at(seq: number): Promise<KeptRecord | undefined>;
  /** The relevant records after one that is not older than `oldest`. */
  eventsAfter(seq: number): Promise<Fields[]>;
}

/**
 * Returns the kept log of a backup. It knows only the last record, because the earlier ones are
 * read from the backup's files, as one of the sources.
 */
export function backupLog(head: KeptRecord, keys: KeptLog['keys']): KeptLog {
  return {
    isServing: false,
    head,
    oldest: head,
    keys,
    catchUp: async () => undefined,
    at: async (seq) => (seq === head.seq ? head : undefined),
    eventsAfter: async () => [],
  };
}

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

/** The part of a run up to `toSeq`. */
interface Piece {
  readonly run: Run;
  readonly toSeq: number;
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

export class Branches {
  /** The oldest kept record whose hash is known. */
  private readonly knownFrom: number;
  /** The kept records up to `kept.oldest`, newest first. */
  private readonly keptPieces: Piece[] = [];

  /**
   * A run is an unbroken sequence of records from one source. `runs` are all of them, and `ends`
   * are the signed ones, newest first.
   */
  constructor(
    private readonly kept: KeptLog,
    private readonly runs: readonly Run[],
    private readonly ends: readonly Run[],
  ) {
    let toSeq = kept.oldest.seq;
    for (let run = this.runWith(toSeq, kept.oldest.hash); run !== undefined;) {
      this.keptPieces.push({ run, toSeq });
      toSeq = run.first.seq - 1;
      run = this.runWith(toSeq, run.first.prevHash);
    }
    this.knownFrom = Math.max(0, toSeq);
  }

  /** Whether the run is known to end with a record that the kept log lacks. */
  async isLost(run: Run): Promise<boolean> {
    return run.last.seq >= this.knownFrom && !(await this.isKept(run, run.last.seq));
  }

  async keptEventsAfter(seq: number): Promise<Fields[]> {
    const older = this.keptPieces.toReversed().flatMap((piece) => eventsIn(piece, seq));
    const newer = await this.kept.eventsAfter(Math.max(seq, this.kept.oldest.seq));
    return [...older.map(({ fields }) => fields), ...newer];
  }

  /**
   * Follows the hashes back from `end` to the kept log. At a gap, it resumes with an earlier run.
   */
  async trace(end: Run): Promise<Branch> {
    const pieces: Piece[] = [];
    const gaps: string[] = [];
    const branch = (forkSeq: number, isForeign = false): Branch => {
      const events = pieces.toReversed().flatMap((piece) => eventsIn(piece, forkSeq));
      return { end, forkSeq, events, pieces, gaps, isForeign };
    };
    for (let piece: Piece = { run: end, toSeq: end.last.seq }; ;) {
      pieces.push(piece);
      const { first } = piece.run;
      const forkSeq = await this.lastKept(piece);
      if (forkSeq !== undefined) return branch(forkSeq);
      if (this.knownFrom > 0 && first.seq <= this.knownFrom + 1) {
        gaps.push(
          `${end.source.name} cannot be compared with the restored audit log, because no source ` +
            `has the archive with its record ${this.knownFrom}`,
        );
        return branch(this.knownFrom - 1);
      }
      if (first.seq === 0) return branch(-1, true);
      const parent = this.runWith(first.seq - 1, first.prevHash);
      const earlier = parent ?? (await this.lostBefore(first));
      if (earlier === undefined) {
        const last = await this.keptBefore(first);
        gaps.push(gapText(last, first));
        return branch(last?.seq ?? first.seq - 1);
      }
      const { last } = earlier;
      if (parent === undefined) gaps.push(gapText({ seq: last.seq, time: timeOf(last) }, first));
      piece = { run: earlier, toSeq: parent === undefined ? last.seq : first.seq - 1 };
    }
  }

  private runWith(seq: number, hash: string): Run | undefined {
    const fingerprint = fingerprintOf(hash);
    return this.runs.find((run) => run.fingerprints[seq - run.first.seq] === fingerprint);
  }

  /** Finds the newest lost run that ends before `record`, with which a trace bridges a gap. */
  private async lostBefore(record: ReadRecord): Promise<Run | undefined> {
    for (const run of this.ends) {
      const isBefore = run.last.seq < record.seq && timeOf(run.last) <= timeOf(record);
      if (isBefore && (await this.isLost(run))) return run;
    }
    return undefined;
  }

  /** The newest kept record that can precede this one. */
  private async keptBefore(record: ReadRecord): Promise<KeptRecord | undefined> {
    const { kept } = this;
    const isEarlier = async (seq: number) => ((await kept.at(seq))?.time ?? '') <= timeOf(record);
    const highest = Math.min(record.seq - 1, kept.head.seq);
    const seq = await lastWhere(Math.max(0, kept.oldest.seq), highest, isEarlier);
    return seq === undefined ? undefined : kept.at(seq);
  }

  /** Returns the number of the piece's last record that the kept log has too, if there is one. */
  private lastKept({ run, toSeq }: Piece): Promise<number | undefined> {
    const lowest = Math.max(run.first.seq - 1, this.knownFrom);
    return lastWhere(lowest, Math.min(toSeq, this.kept.head.seq), (seq) => this.isKept(run, seq));
  }

  private async isKept(run: Run, seq: number): Promise<boolean> {
    if (seq > this.kept.head.seq) return false;
    const fingerprint = fingerprintAt(run, seq);
    const piece = this.keptPieces.findLast(({ toSeq }) => seq <= toSeq);
    if (piece !== undefined) return fingerprintAt(piece.run, seq) === fingerprint;
    const record = await this.kept.at(seq);
    return record !== undefined && fingerprintOf(record.hash) === fingerprint;
  }
}

function eventsIn({ run, toSeq }: Piece, afterSeq: number): ReadRecord[] {
  return run.events.filter(({ seq }) => seq > afterSeq && seq <= toSeq);
}

function gapText(last: Omit<KeptRecord, 'hash'> | undefined, next: ReadRecord): string {
  const from = last?.time || 'the restore point';
  return (
    `no source or archive has the audit records from ${from} to ${timeOf(next)} ` +
    `(before record ${next.seq})`
  );
}

/** Binary search: `holds` is true up to some number, and false after it. */
async function lastWhere(
  lowest: number,
  highest: number,
  holds: (seq: number) => Promise<boolean>,
): Promise<number | undefined> {
  if (lowest > highest || !(await holds(lowest))) return undefined;
  let low = lowest;
  let high = highest;
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (await holds(middle)) low = middle;
    else high = middle - 1;
  }
  return low;
}
