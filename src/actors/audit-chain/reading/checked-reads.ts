/** Serves the chainer's reads from storage, and reports which records fail verification. */

import type { KindsOf } from '#runtime/actors/contract.js';
import type { EvidenceStore } from '#storage/evidence-store.js';
import type {
  AuditPage,
  auditChainer,
  CheckedEvidence,
  EvidenceName,
  ReadAudit,
  ReadRecords,
  TailAudit,
} from '../contract.js';
import type { LogVerification } from '../verification/verification.js';
import { find, isUnfiltered, type Page, readPage, readTail, skippedSeq } from './reading.js';

export class CheckedReads {
  constructor(
    private readonly chain: EvidenceStore,
    private readonly verified: LogVerification,
  ) {}

  query(kind: string, payload: unknown): unknown {
    switch (kind as KindsOf<typeof auditChainer, 'read'>) {
      case 'find':
        return this.findChecked(payload as EvidenceName);
      case 'page':
        return this.readChecked(readPage, payload as ReadAudit);
      case 'records': {
        const { afterSeq, limit } = payload as ReadRecords;
        return this.chain.page(afterSeq, limit);
      }
      case 'tail':
        return this.readChecked(readTail, payload as TailAudit);
      default:
        throw new RangeError(`Unknown audit chainer message kind: ${kind}.`);
    }
  }

  private async findChecked(name: EvidenceName): Promise<CheckedEvidence | null> {
    const found = await find(this.chain, name);
    if (found === null || found.pending) return found;
    const [failed] = await this.verified.recheck([found.record], false);
    return failed === undefined ? found : { ...found, failedCheck: failed.check };
  }

  private async readChecked<Read extends ReadAudit | TailAudit>(
    read: (chain: EvidenceStore, input: Read) => Promise<Page>,
    input: Read,
  ): Promise<AuditPage> {
    const { verified } = this;
    const page = await read(this.chain, input);
    const skipped = skippedSeq(input, page);
    if (skipped !== undefined) await verified.checkSkipped(skipped);
    await verified.extend();
    const failed = await verified.recheck(page.records, isUnfiltered(input));
    const failedSeqs = failed.map(({ seq }) => seq);
    return { ...page, verifiedUpTo: verified.upTo, verification: verified.state, failedSeqs };
  }
}
