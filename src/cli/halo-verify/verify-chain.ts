/**
 * Verifies an audit log in any location, using all CPU cores. Code that only some logs need is
 * loaded on demand, because most are short files.
 */

import { programFile } from '../../runtime/program-file.js';
import type { CpuPool } from '../../runtime/threads/cpu-pool.js';
import { usableCores } from '../../service/cores.js';
import type { ChainRow } from '../../storage/postgres/audit/auditor-reader.js';
import { findChainFiles, readLines } from '../../verify/chain-files.js';
import type { Pins } from '../../verify/chain-verifier.js';
import type { VerificationResult } from '../../verify/findings.js';
import { OutboxVerifier } from '../../verify/outbox-rules.js';
import { firstBadSignature } from '../../verify/signatures.js';
import {
  BATCH_CLAIMS,
  type LineChunk,
  type VerifyOptions,
  verifyLines,
} from '../../verify/verify-lines.js';
import { type ChainLocation, chainPath } from './chain-location.js';

export interface Progress {
  readonly records: number;
  /** A fraction from 0 to 1. */
  readonly done: number;
}

type OnProgress = ((progress: Progress) => void) | undefined;

/** One batch in progress and a few queued per worker, so that none idles. */
const BATCHES_PER_WORKER = 4;

/** Rejects only if the log cannot be read. Verification failures are in the result. */
export function verifyChain(
  location: ChainLocation,
  pins: Pins,
  onProgress?: (progress: Progress) => void,
): Promise<VerificationResult> {
  if (location.kind === 'database') return verifyDatabase(location, pins, onProgress);
  return verifyFiles(chainPath(location), location.kind === 'data-dir', pins, onProgress);
}

async function verifyFiles(
  path: string,
  isBeingWritten: boolean,
  pins: Pins,
  onProgress: OnProgress,
): Promise<VerificationResult> {
  const { files, bytes, endsAtHead } = await findChainFiles(path);
  const options = { pins, endsAtHead };
  return withWorkers(readLines(files, isBeingWritten), options, onProgress, bytes);
}

async function verifyDatabase(
  { url, insecureTls }: { readonly url: string; readonly insecureTls: boolean },
  pins: Pins,
  onProgress: OnProgress,
): Promise<VerificationResult> {
  const { EvidenceReader } = await import('../../storage/postgres/audit/auditor-reader.js');
  const reader = await EvidenceReader.open({ url, insecureTls });
  try {
    const outbox = new OutboxVerifier();
    const { head, lastSeq } = await reader.table((rows) => {
      for (const row of rows) outbox.accept(row);
    });
    const lines = tableLines(reader.rows(lastSeq));
    const options = { pins, endsAtHead: true, head };
    const result = await withWorkers(lines, options, onProgress, lastSeq + 1);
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

/** For a database, `bytesRead` counts records instead of bytes. */
async function* tableLines(pages: AsyncGenerator<readonly ChainRow[]>): AsyncGenerator<LineChunk> {
  let bytesRead = 0;
  for await (const rows of pages) {
    bytesRead += rows.length;
    yield { lines: rows.map(({ record }) => record), columns: rows, bytesRead, isTorn: false };
  }
}

/** Verifies lines from any source. `total` is the final value of `bytesRead`. */
export async function withWorkers(
  chunks: AsyncIterable<LineChunk>,
  options: Pick<VerifyOptions, 'pins' | 'endsAtHead' | 'head'>,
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
  const { openCpuPool } = await import('../../runtime/threads/cpu-pool.js');
  return openCpuPool(programFile('verify/signatures.js'), workers);
}
