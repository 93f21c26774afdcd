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

/** How far a verification is. */
export interface Progress {
  readonly records: number;
  /** Of everything that there is to read: 0 to 1. */
  readonly done: number;
}

type OnProgress = ((progress: Progress) => void) | undefined;

/** Work in hand for each worker, one batch being checked and some waiting: none ever idles. */
const BATCHES_PER_WORKER = 4;

/** Rejects when it cannot be read; whatever is wrong with the chain is in the result. */
export function verifyChain(
  place: ChainLocation,
  pins: Pins,
  onProgress?: (progress: Progress) => void,
): Promise<VerificationResult> {
  if (place.kind === 'database') return verifyDatabase(place, pins, onProgress);
  return verifyFiles(chainPath(place), place.kind === 'data-dir', pins, onProgress);
}

async function verifyFiles(
  path: string,
  isWritten: boolean,
  pins: Pins,
  onProgress: OnProgress,
): Promise<VerificationResult> {
  const { files, bytes, endsAtHead } = await findChainFiles(path);
  const options = { pins, endsAtHead };
  return withWorkers(readLines(files, isWritten), options, onProgress, bytes);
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

/** What is wrong with the chain itself comes first; a missing beginning or end comes last. */
function withOutbox(result: VerificationResult, outbox: OutboxVerifier): VerificationResult {
  const finding = outbox.finding((result.head?.seq ?? -1) + 1);
  const isGood = result.status === 'verified' || result.status === 'incomplete';
  if (finding === undefined || !isGood) return result;
  const { endFinding: _endFinding, ...rest } = result;
  return { ...rest, status: finding.status, isPinned: false, finding };
}

/** Progress is counted in records here, and in bytes where there are bytes. */
async function* tableLines(pages: AsyncGenerator<readonly ChainRow[]>): AsyncGenerator<LineChunk> {
  let bytesRead = 0;
  for await (const rows of pages) {
    bytesRead += rows.length;
    yield { lines: rows.map(({ record }) => record), columns: rows, bytesRead, isTorn: false };
  }
}

/** Verifies lines, wherever they come from. `whole` is what `bytesRead` comes to at the end. */
export async function withWorkers(
  chunks: AsyncIterable<LineChunk>,
  options: Pick<VerifyOptions, 'pins' | 'endsAtHead' | 'head'>,
  onProgress: OnProgress,
  whole: number,
): Promise<VerificationResult> {
  const workers = usableCores();
  let pool: Promise<CpuPool> | undefined;
  try {
    return await verifyLines(chunks, {
      ...options,
      checkSignatures: async (batch) => {
        // What is left of a short chain: a worker takes as long to start as this takes here.
        if (batch.count < BATCH_CLAIMS) return firstBadSignature(batch);
        pool ??= openPool(workers);
        return (await pool).run<number>('firstBadSignature', batch);
      },
      batchesMax: workers * BATCHES_PER_WORKER,
      ...(onProgress === undefined
        ? {}
        : {
            onProgress: ({ records, bytesRead }) =>
              onProgress({ records, done: whole === 0 ? 1 : bytesRead / whole }),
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
