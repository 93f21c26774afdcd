/**
 * Describes the runs of records that a search or an export lacks, such as archived ones, so that a
 * partial result does not look complete.
 */

import { bodyOf } from '#http/schema/info.js';
import { parseObject } from '#runtime/json.js';
import type { ChainedRecord } from '#storage/evidence-store.js';
import type { Omission } from '../contract.js';
import { omission } from '../schemas.js';

export type OmissionBody = Omit<typeof omission.TYPE, 'cause'> & { readonly cause: string };

const CAUSES: Readonly<Record<string, string>> = {
  archived: 'are archived',
  moved: 'are in archives that were moved elsewhere',
  deleted: 'were deleted by retention',
  missing: 'are in archives that the server cannot find or read',
  damaged: 'are in damaged archives',
};

/** The records before `oldest`, the first of the live log. Undefined if there are none. */
export function archivedBefore(
  oldest: Pick<ChainedRecord, 'seq' | 'text'> | undefined,
): Omission | undefined {
  if (oldest === undefined || oldest.seq <= 0) return undefined;
  const lastAtMs = Date.parse(String(parseObject(oldest.text)?.['chained_at'])) || 0;
  return { from: 0, to: oldest.seq - 1, lastAtMs, cause: 'archived' };
}

/** Sorts omissions, oldest first, and joins neighbors that have the same cause. */
export function joinOmissions(all: readonly OmissionBody[]): OmissionBody[] {
  const joined: OmissionBody[] = [];
  for (const one of [...all].sort((left, right) => left.from - right.from)) {
    const last = joined.at(-1);
    if (last?.cause !== one.cause || one.from > last.to + 1) joined.push(one);
    else joined[joined.length - 1] = { ...last, to: one.to, lastAt: one.lastAt };
  }
  return joined;
}

export function omissionText({ from, to, firstAt, lastAt, cause }: OmissionBody): string {
  const period = firstAt === undefined ? `until ${lastAt}` : `${firstAt} to ${lastAt}`;
  return `records ${from} to ${to} (${period}) ${CAUSES[cause] ?? cause}`;
}

export const omissionBody = (one: Omission): OmissionBody => bodyOf(omission)(one) as OmissionBody;
