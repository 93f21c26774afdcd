/**
 * Tells which records of the sources a restore keeps. The kept log knows its records from `oldest`
 * on. Older ones are found in the sources, by following the hashes back from that record.
 */
import type { Fields } from '#actors/audit-chain/cli/source.js';
import type { ReadRecord } from '#audit/verifier/record-line.js';
import type { KeptLog, KeptRecord } from './kept-log.js';
import {
  eventsIn,
  fingerprintAt,
  fingerprintOf,
  type Piece,
  pieceEndingAt,
  type Run,
  timeOf,
} from './runs.js';

export class KeptHistory {
  /** The oldest kept record whose hash is known. It is 0 unless an archive is missing. */
  readonly knownFrom: number;
  /** The kept records up to `log.oldest`, newest first. */
  private readonly olderPieces: Piece[] = [];

  constructor(
    private readonly log: KeptLog,
    runs: readonly Run[],
  ) {
    let piece = pieceEndingAt(runs, log.oldest.seq, log.oldest.hash);
    while (piece !== undefined) {
      this.olderPieces.push(piece);
      const { first } = piece.run;
      piece = pieceEndingAt(runs, first.seq - 1, first.prevHash);
    }
    const first = this.olderPieces.at(-1)?.run.first;
    // A run's first record also has the hash of the one before it.
    this.knownFrom = Math.max(0, first === undefined ? log.oldest.seq : first.seq - 1);
  }

  /** Whether the run is known to end with a record that the kept log lacks. */
  async isLost(run: Run): Promise<boolean> {
    return run.last.seq >= this.knownFrom && !(await this.isKept(run, run.last.seq));
  }

  async eventsAfter(seq: number): Promise<Fields[]> {
    const newer = await this.log.eventsAfter(Math.max(seq, this.log.oldest.seq));
    return [...eventsIn(this.olderPieces, seq).map(({ fields }) => fields), ...newer];
  }

  /** Returns the number of the piece's last record that is kept, if any is. */
  lastIn({ run, toSeq }: Piece): Promise<number | undefined> {
    const lowest = Math.max(run.first.seq - 1, this.knownFrom);
    return lastWhere(lowest, Math.min(toSeq, this.log.head.seq), (seq) => this.isKept(run, seq));
  }

  /** The newest kept record that can precede this one. */
  async lastBefore(record: ReadRecord): Promise<KeptRecord | undefined> {
    const { log } = this;
    const isEarlier = async (seq: number) => ((await log.at(seq))?.time ?? '') <= timeOf(record);
    const highest = Math.min(record.seq - 1, log.head.seq);
    const seq = await lastWhere(Math.max(0, log.oldest.seq), highest, isEarlier);
    return seq === undefined ? undefined : log.at(seq);
  }

  private async isKept(run: Run, seq: number): Promise<boolean> {
    if (seq > this.log.head.seq) return false;
    const fingerprint = fingerprintAt(run, seq);
    const piece = this.olderPieces.findLast(({ toSeq }) => seq <= toSeq);
    if (piece !== undefined) return fingerprintAt(piece.run, seq) === fingerprint;
    const record = await this.log.at(seq);
    return record !== undefined && fingerprintOf(record.hash) === fingerprint;
  }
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
