/** Audit records as sentences, with the templates of this build's modules. */
import { type Sentences, sentenceParts } from '#summaries/sentences.js';
import type { AuditRecord } from '../../api/types.js';

export { fieldOf, initiator } from '#summaries/sentences.js';

/** Set by the bundler. */
declare const AUDIT_SENTENCES: Sentences;

export const SENTENCES = AUDIT_SENTENCES;

export function sentenceOf(record: AuditRecord): string[] {
  return sentenceParts(record, SENTENCES);
}
