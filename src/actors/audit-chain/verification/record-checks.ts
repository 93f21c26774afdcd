/**
 * Checks single audit records for tampering: that a record matches its own hash and columns, and
 * that its signature is valid.
 */

import type { SignatureClaim } from '#audit/verifier/chain-verifier.js';
import type { Check } from '#audit/verifier/findings.js';
import { isFault, type ReadRecord, readRecordLine } from '#audit/verifier/record-line.js';
import { CLAIM_BYTES, firstBadSignature, type SignatureBatch } from '#audit/verifier/signatures.js';
import type { CpuPool } from '#runtime/threads/cpu-pool.js';
import type { ChainedRecord } from '#storage/evidence-store.js';

export interface FailedRecord {
  readonly seq: number;
  readonly check: Check;
}

/** This many signatures take about 2 ms, which is not worth starting a worker. */
const INLINE_SIGNATURES_MAX = 16;

/** The parsed record, or the check that it fails. Its signature is not checked. */
export function readIntact(record: ChainedRecord): ReadRecord | Check {
  const read = readRecordLine(record.text);
  if (isFault(read)) return read.check;
  if (read.hash !== read.computedHash) return 'hash';
  if (read.seq !== record.seq) return 'seq';
  const { ref, prevHash, hash } = record;
  return read.ref === ref && read.prevHash === prevHash && read.hash === hash ? read : 'columns';
}

/** Whether the record contradicts itself, which a restore never causes. */
export function isChanged(record: ChainedRecord | undefined): boolean {
  return record !== undefined && typeof readIntact(record) === 'string';
}

/** The sequence numbers of the invalid signatures, in the order of the claims. */
export async function badSignatures(
  pool: CpuPool,
  claims: readonly SignatureClaim[],
): Promise<number[]> {
  const bad: number[] = [];
  for (let rest of groupByKey(claims)) {
    while (rest.length > 0) {
      const batch = signatureBatch(rest);
      const index =
        claims.length <= INLINE_SIGNATURES_MAX
          ? firstBadSignature(batch)
          : await pool.run<number>('firstBadSignature', batch);
      const claim = rest[index];
      if (claim === undefined) break;
      bad.push(claim.seq);
      rest = rest.slice(index + 1);
    }
  }
  return bad;
}

function groupByKey(claims: readonly SignatureClaim[]): SignatureClaim[][] {
  const batches: SignatureClaim[][] = [];
  for (const claim of claims) {
    const last = batches.at(-1);
    if (last?.[0]?.publicKey === claim.publicKey) last.push(claim);
    else batches.push([claim]);
  }
  return batches;
}

function signatureBatch(claims: readonly SignatureClaim[]): SignatureBatch {
  const bytes = new Uint8Array(claims.length * CLAIM_BYTES);
  for (const [index, { hash, signature }] of claims.entries()) {
    bytes.set(Buffer.from(hash + signature, 'hex'), index * CLAIM_BYTES);
  }
  return { publicKey: claims[0]?.publicKey ?? '', claims: bytes, count: claims.length };
}
