/** Audit records as sentences, with the templates of this build's modules. */
import { type Sentences, sentenceParts } from '#summaries/sentences.js';
import type { AuditRecord } from '../../api/types.js';

export { fieldOf, initiator } from '#summaries/sentences.js';

/** The sentence template of each kind of record, as JSON. The bundler inserts it. */
declare const AUDIT_SENTENCES: string;

export const SENTENCES = JSON.parse(AUDIT_SENTENCES) as Sentences;

export function sentenceOf(record: AuditRecord): string[] {
  return sentenceParts(record, SENTENCES);
}
