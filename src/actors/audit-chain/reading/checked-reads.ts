/**
 * Reads audit records from storage and verifies each before it is returned, so that a reader learns
 * if one was tampered with.
 */

import type { EvidenceStore } from '#storage/evidence-store.js';
import type {
  AuditPage,
  CheckedEvidence,
  EvidenceName,
  ReadAudit,
  TailAudit,
} from '../contract.js';
import type { LogVerification } from '../verification/verification.js';
import { find, isUnfiltered, type Page, readPage, readTail, skippedSeq } from './reading.js';

export class CheckedReads {
  constructor(
    private readonly chain: EvidenceStore,
    private readonly verified: LogVerification,
  ) {}

  page(query: ReadAudit): Promise<AuditPage> {
    return this.readChecked(readPage, query);
  }

  tail(query: TailAudit): Promise<AuditPage> {
    return this.readChecked(readTail, query);
  }

  async find(name: EvidenceName): Promise<CheckedEvidence | null> {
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
