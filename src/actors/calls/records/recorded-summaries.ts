/**
 * Reads the summaries of calls from their audit records. A call record has little text, so the
 * command, targets and rules of a call come from its decision's record. It runs in the calls actor.
 */

import type { EvidenceStore } from '#storage/evidence-store.js';
import { type RecordedSummary, shortened, summaryOfRecord } from '#summaries/summary.js';

export interface ReadSummaries {
  readonly refs: readonly string[];
  /** Whether a long command stays whole. */
  readonly isWhole: boolean;
  /** The text to search for, in lowercase. The search runs before a command is shortened. */
  readonly text?: string | undefined;
}

export interface FoundSummary {
  readonly ref: string;
  readonly summary: RecordedSummary;
  readonly hasText: boolean;
}

/** Returns the summaries for these refs, except those whose record has been archived. */
export async function readSummaries(
  log: EvidenceStore,
  { refs, isWhole, text }: ReadSummaries,
): Promise<FoundSummary[]> {
  const records = await log.findAll(refs);
  return refs.flatMap((ref, at) => {
    const found = records[at];
    const summary = found && summaryOfRecord((found.pending ? found.event : found.record).text);
    if (summary === undefined) return [];
    const { command, resource, arguments: all, targets = [] } = summary;
    const hasText = text !== undefined && includesText([command, resource, all, ...targets], text);
    return { ref, summary: isWhole ? summary : shortened(summary), hasText };
  });
}

export function includesText(fields: readonly (string | undefined)[], lowercase: string): boolean {
  return fields.some((field) => field?.toLowerCase().includes(lowercase));
}
