/**
 * Reads a source of audit records as runs: unbroken stretches in which each record names the hash
 * of the one before it. A restore joins the runs of all sources to reconstruct the history that it
 * loses. A run keeps an eight-byte fingerprint of each record, and in full only the few records
 * that a restore acts on.
 */
import type { Fields } from '#actors/audit-chain/cli/source.js';
import { DEPTH_MAX } from '#audit/format/format.js';
import { canonicalForm, type JsonValue } from '#audit/verifier/canonical-form.js';
import { isFault, type ReadRecord, readRecordLine } from '#audit/verifier/record-line.js';
import { CLAIM_BYTES, firstBadSignature } from '#audit/verifier/signatures.js';
import { readRotation } from '#audit/verifier/statement-rules.js';
import { fromJson, parseObject } from '#runtime/json.js';
import { isExcerpt } from '#summaries/excerpt.js';
import { isBookkeeping, isRelevant, textAt } from './changes.js';
import type { LogSource } from './sources.js';

/**
 * The most runs per source, since joining them takes quadratic time. A resending sink starts one.
 */
const RUNS_MAX = 5_000;
/** The hex digits of a hash that form its fingerprint: 52 bits, which a number holds exactly. */
const FINGERPRINT_DIGITS = 13;

export interface Run {
  readonly source: LogSource;
  readonly first: ReadRecord;
  last: ReadRecord;
  /** When its newest event happened, apart from those of an export. Empty if it has none. */
  servedUntil: string;
  /** The fingerprint of each record's hash, in order. */
  readonly fingerprints: number[];
  /** The records that a restore has to look at. */
  readonly events: ReadRecord[];
}

/** The part of a run up to `toSeq`. */
export interface Piece {
  readonly run: Run;
  readonly toSeq: number;
}

export interface ReadSource {
  readonly source: LogSource;
  readonly runs: readonly Run[];
  /** Events without a hash, as in a file that someone has put together. */
  readonly unchained: readonly Fields[];
  /** Why the source may have had more records after its last run. */
  readonly fault: string | undefined;
}

export function fingerprintOf(hash: string): number {
  return Number.parseInt(hash.slice(0, FINGERPRINT_DIGITS), 16);
}

/** Returns the fingerprint of a record in the run, or of the one just before its first. */
export function fingerprintAt({ first, fingerprints }: Run, seq: number): number | undefined {
  return seq === first.seq - 1 ? fingerprintOf(first.prevHash) : fingerprints[seq - first.seq];
}

/** Finds a run that has this record, and returns its part up to there. */
export function pieceEndingAt(runs: readonly Run[], seq: number, hash: string): Piece | undefined {
  const fingerprint = fingerprintOf(hash);
  const run = runs.find(({ first, fingerprints }) => fingerprints[seq - first.seq] === fingerprint);
  return run && { run, toSeq: seq };
}

/** Returns the events after a record, oldest first. `pieces` are newest first. */
export function eventsIn(pieces: readonly Piece[], afterSeq: number): ReadRecord[] {
  return pieces
    .toReversed()
    .flatMap(({ run, toSeq }) => run.events.filter(({ seq }) => seq > afterSeq && seq <= toSeq));
}

export function timeOf({ fields }: { readonly fields: Fields }): string {
  return textAt(fields, 'chained_at');
}

/**
 * Reads a source. Damage becomes its `fault` and never an error, as a restore often follows damage.
 */
export async function readSource(source: LogSource): Promise<ReadSource> {
  const runs: Run[] = [];
  const unchained: Fields[] = [];
  let fault: string | undefined;
  let number = 0;
  try {
    for await (const line of source.lines()) {
      number += 1;
      if (line.trim() === '') continue;
      if (number === 1 && isExcerpt(line)) {
        fault = `${source.name} is an excerpt, not an audit log`;
        break;
      }
      const record = intactRecord(line);
      if (record === undefined) {
        fault ??= `line ${number} of ${source.name} is not an audit record, or is damaged`;
        const fields = parseObject(line) ?? {};
        if ('ref' in fields && !('hash' in fields)) unchained.push(fields);
        continue;
      }
      // Damage before an intact record shows as a gap, unless another source fills it.
      fault = undefined;
      if (extend(runs, record, source) > RUNS_MAX) {
        fault = `${source.name} has more than ${RUNS_MAX} gaps`;
        break;
      }
    }
  } catch (error) {
    const { code = (error as Error).message } = error as NodeJS.ErrnoException;
    fault = `${source.name} cannot be read (${code})`;
  }
  if (runs.length === 0) fault ??= `${source.name} has no audit records`;
  return { source, runs, unchained, fault };
}

/** Adds a record to the last run, or starts a new one. Returns the number of runs. */
function extend(runs: Run[], record: ReadRecord, source: LogSource): number {
  let run = runs.at(-1);
  if (run?.last.hash !== record.prevHash || run.last.seq !== record.seq - 1) {
    run = { source, first: record, last: record, servedUntil: '', fingerprints: [], events: [] };
    runs.push(run);
  }
  run.last = record;
  const at = textAt(record.fields, 'at');
  if (at > run.servedUntil && !isBookkeeping(record.kind)) run.servedUntil = at;
  run.fingerprints.push(fingerprintOf(record.hash));
  if (isRelevant(record.fields)) run.events.push(record);
  return runs.length;
}

function intactRecord(line: string): ReadRecord | undefined {
  let read = readRecordLine(line);
  // The receiver of a webhook can have reformatted it.
  if (isFault(read) && read.check === 'canonical') {
    read = readRecordLine(canonicalForm(fromJson(line) as JsonValue, DEPTH_MAX));
  }
  return isFault(read) || read.hash !== read.computedHash ? undefined : read;
}

/** The public keys by ID that may sign records: the given ones, and those that they rotated to. */
export class TrustedKeys {
  private readonly keys: Map<string, string>;

  constructor(known: ReadonlyMap<string, string>, runs: readonly Run[]) {
    this.keys = new Map(known);
    const rotations = runs.flatMap(({ events }) => events.filter(readRotation));
    for (const record of rotations.sort((one, other) => one.seq - other.seq)) {
      const next = readRotation(record);
      if (next && known.size > 0 && this.isSigned(record)) this.keys.set(next.id, next.publicKey);
    }
  }

  /** The run up to its last signed record, whose hash vouches for all before it. */
  signedPart(run: Run): Run | undefined {
    if (this.isSigned(run.last)) return run;
    const last = run.events.findLast((record) => this.isSigned(record));
    if (last === undefined) return undefined;
    const fingerprints = run.fingerprints.slice(0, last.seq - run.first.seq + 1);
    const events = run.events.filter(({ seq }) => seq <= last.seq);
    return { ...run, last, servedUntil: timeOf(last), fingerprints, events };
  }

  /**
   * Whether a trusted key has signed the record. A server that has archived its first record cannot
   * show its key, so without any known key the hashes must suffice.
   */
  private isSigned({ keyId, hash, signature }: ReadRecord): boolean {
    const publicKey = this.keys.get(keyId);
    if (publicKey === undefined) return this.keys.size === 0;
    const claims = Buffer.from(hash + signature, 'hex');
    return firstBadSignature({ publicKey, claims, count: claims.length / CLAIM_BYTES }) < 0;
  }
}
