/**
 * Verifies an audit log in a file, a data directory or a database. Each location becomes a source
 * of lines, which the archives can precede. The lines are checked in order, and their signatures in
 * batches on all CPU cores. If retention removes records meanwhile, verification starts over.
 *
 * Code that only some logs need is loaded on demand, because most are short files.
 */

import { stat } from 'node:fs/promises';
import { KIND_ARCHIVE_DELETED, KIND_ARCHIVED } from '#audit/format/format.js';
import {
  type ChainFile,
  findChainFiles,
  RemovedMeanwhile,
  readLines,
  readSegments,
} from '#audit/verifier/chain-files.js';
import type { Pins } from '#audit/verifier/chain-verifier.js';
import type { VerificationResult } from '#audit/verifier/findings.js';
import { OutboxVerifier } from '#audit/verifier/outbox-rules.js';
import { isFault, readRecordLine } from '#audit/verifier/record-line.js';
import { firstBadSignature } from '#audit/verifier/signatures.js';
import {
  BATCH_CLAIMS,
  type LineChunk,
  type VerifyOptions,
  verifyLines,
} from '#audit/verifier/verify-lines.js';
import { type LiveLog, withArchives } from '#audit/verifier/with-archives.js';
import { programFile } from '#runtime/program-file.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import { usableCores } from '#startup/cores.js';
import type { EvidenceReader } from '#storage/postgres/audit/auditor-reader.js';
import { type ChainLocation, chainPath } from './chain-location.js';

export interface Progress {
  readonly records: number;
  /** A fraction from 0 to 1. */
  readonly done: number;
}

type OnProgress = ((progress: Progress) => void) | undefined;

/** One batch in progress and a few queued per worker, so that none idles. */
const BATCHES_PER_WORKER = 4;
/**
 * How often verification starts over. Retention removes all that is due in moments, then seldom.
 */
const ATTEMPTS_MAX = 10;

/** How to treat the records that retention has taken out of the live log. */
export interface Removed {
  readonly archiveDir?: string | undefined;
  /** Accepts a log that starts later, after a removal that a signed event names. */
  readonly isSkipped?: boolean;
  /** Accepts an export that starts anywhere, and reports the period that it covers. */
  readonly isPeriod?: boolean;
}

/** A live log, with the facts that verifying it needs. */
interface LogSource extends LiveLog, Pick<VerifyOptions, 'endsAtHead' | 'head'> {
  /** The final value of `bytesRead`. */
  readonly total: number;
  /** Its first record before its end was determined, so that it has the record of that removal. */
  readonly openedFrom: number;
}

/** Verifies the log. Rejects only if it cannot be read; a failed check is in the result. */
export async function verifyChain(
  location: ChainLocation,
  pins: Pins,
  onProgress?: (progress: Progress) => void,
  removed: Removed = {},
): Promise<VerificationResult> {
  const verify = (source: LogSource) => verifySource(source, pins, removed, onProgress);
  for (let attempt = 1; ; attempt += 1) {
    try {
      if (location.kind === 'database') return await verifyDatabase(location, verify);
      return await verify(await fileSource(chainPath(location), location.kind === 'data-dir'));
    } catch (error) {
      // The records are in no archive that can be read, so the log now has another beginning.
      if (!(error instanceof RemovedMeanwhile) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

function verifySource(
  source: LogSource,
  pins: Pins,
  { archiveDir, isSkipped, isPeriod }: Removed,
  onProgress: OnProgress,
): Promise<VerificationResult> {
  const all =
    archiveDir === undefined ? source.lines(source.openedFrom) : withArchives(archiveDir, source);
  // With archives, a missing one must have been deleted, not just archived.
  const removalKind = archiveDir === undefined ? KIND_ARCHIVED : KIND_ARCHIVE_DELETED;
  const options = { ...source, pins, isPeriod, removalKind: isSkipped ? removalKind : undefined };
  return withWorkers(all, options, onProgress, source.total);
}

async function fileSource(path: string, isBeingWritten: boolean): Promise<LogSource> {
  const { files, bytes, endsAtHead } = await findChainFiles(path);
  return {
    total: bytes,
    endsAtHead,
    openedFrom: files[0]?.segmentSeq ?? 0,
    firstSeq: async () => firstSeqOf((await findChainFiles(path)).files),
    async *lines(firstSeq) {
      const { files } = await findChainFiles(path);
      if ((files[0]?.segmentSeq ?? firstSeq) > firstSeq) throw new RemovedMeanwhile(firstSeq);
      yield* readSegments(files, isBeingWritten);
    },
  };
}

/** Returns the first record's number, or 0 if that line is invalid, which the verifier reports. */
async function firstSeqOf([first]: readonly ChainFile[]): Promise<number> {
  if (first === undefined) return 0;
  if (first.segmentSeq !== undefined) return first.segmentSeq;
  // A pipe can be read only once.
  if (!(await stat(first.path)).isFile()) return 0;
  for await (const { lines } of readLines([first])) {
    if (lines.length === 0) continue;
    const read = readRecordLine(lines[0]);
    return isFault(read) ? 0 : read.seq;
  }
  return 0;
}

async function verifyDatabase(
  { url, insecureTls }: { readonly url: string; readonly insecureTls: boolean },
  verify: (source: LogSource) => Promise<VerificationResult>,
): Promise<VerificationResult> {
  const { EvidenceReader } = await import('#storage/postgres/audit/auditor-reader.js');
  const reader = await EvidenceReader.open({ url, insecureTls });
  try {
    const outbox = new OutboxVerifier();
    const openedFrom = await reader.firstSeq();
    const { head, lastSeq } = await reader.table((rows) => {
      for (const row of rows) outbox.accept(row);
    });
    const result = await verify({
      total: lastSeq + 1 - openedFrom,
      endsAtHead: true,
      head,
      openedFrom,
      lastSeq,
      firstSeq: () => reader.firstSeq(),
      lines: (firstSeq) => tableLines(reader, firstSeq, lastSeq),
    });
    return { ...withOutbox(result, outbox), pending: outbox.pending };
  } finally {
    await reader.close();
  }
}

/** An outbox finding ranks below tampering in the log, but above a missing beginning or end. */
function withOutbox(result: VerificationResult, outbox: OutboxVerifier): VerificationResult {
  const finding = outbox.finding((result.head?.seq ?? -1) + 1);
  const isGood = result.status === 'verified' || result.status === 'incomplete';
  if (finding === undefined || !isGood) return result;
  const { endFinding: _endFinding, ...rest } = result;
  return { ...rest, status: finding.status, isPinned: false, finding };
}

/** Yields a database's records as lines. Here, `bytesRead` counts records instead of bytes. */
async function* tableLines(
  reader: EvidenceReader,
  firstSeq: number,
  lastSeq: number,
): AsyncGenerator<LineChunk> {
  let bytesRead = 0;
  for await (const rows of reader.rows(lastSeq)) {
    // Each page is one snapshot, so a removal can show only at its start.
    const nextSeq = firstSeq + bytesRead;
    if (rows[0]?.seq !== nextSeq && (await reader.firstSeq()) > firstSeq) {
      throw new RemovedMeanwhile(nextSeq);
    }
    bytesRead += rows.length;
    yield { lines: rows.map(({ record }) => record), columns: rows, bytesRead, isTorn: false };
  }
}

/** Verifies lines from any source. `total` is the final value of `bytesRead`. */
export async function withWorkers(
  chunks: AsyncIterable<LineChunk>,
  options: Pick<VerifyOptions, 'pins' | 'endsAtHead' | 'head' | 'removalKind' | 'isPeriod'>,
  onProgress: OnProgress,
  total: number,
): Promise<VerificationResult> {
  const workers = usableCores();
  let pool: Promise<CpuPool> | undefined;
  try {
    return await verifyLines(chunks, {
      ...options,
      checkSignatures: async (batch) => {
        // A partial batch is checked inline, which takes no longer than starting a worker.
        if (batch.count < BATCH_CLAIMS) return firstBadSignature(batch);
        pool ??= openPool(workers);
        return (await pool).run<number>('firstBadSignature', batch);
      },
      batchesMax: workers * BATCHES_PER_WORKER,
      ...(onProgress === undefined
        ? {}
        : {
            onProgress: ({ records, bytesRead }) =>
              onProgress({ records, done: total === 0 ? 1 : bytesRead / total }),
          }),
    });
  } finally {
    await (await pool)?.close();
  }
}

async function openPool(workers: number): Promise<CpuPool> {
  const { openCpuPool } = await import('#runtime/threads/cpu-pool.js');
  return openCpuPool(programFile('audit/verifier/signatures.js'), workers);
}
