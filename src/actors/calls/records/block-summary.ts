/**
 * The summary of a block. The file backend keeps older call records in immutable files called
 * blocks, each divided into compressed pages of `PAGE_RECORDS` records. A block’s summary is stored
 * as a document and kept in memory, so that a query or a cleanup opens only the files that it
 * needs.
 */

import { join } from 'node:path';
import { PAGE_RECORDS } from './block-file.js';
import { digestOf, promptKeyOf, type StoredCall } from './call-store.js';

export const BLOCK_KIND = 'call-block';
const FOLDER = 'activity';

export interface BlockSummary {
  /** The name of its file. */
  readonly id: string;
  readonly count: number;
  /** The number of calls with the outcome `ok`. */
  readonly ok: number;
  /** The number of calls with another outcome than `ok`, by `callerOf`. */
  readonly failed: Readonly<Record<string, number>>;
  readonly firstAtMs: number;
  readonly lastAtMs: number;
  readonly firstOkAtMs: number | undefined;
  readonly firstFailedAtMs: number | undefined;
  /** Digests of the user prompts in this block, so that a later call does not count one again. */
  readonly prompts: readonly string[];
  /**
   * For each policy rule that the records name, the numbers of the pages that have it. Absent if an
   * earlier release wrote the block; a search by rule then reads every page.
   */
  readonly rulePages?: readonly (readonly [rule: string, pages: readonly number[]])[];
}

export function activityFolder(dataDir: string): string {
  return join(dataDir, FOLDER);
}

/** Returns a short key for the user and agent that made a call. */
export function callerOf({ user = '', agent = '' }: StoredCall): string {
  return digestOf(`${user}\n${agent}`);
}

/** Summarizes a block. `calls` must be sorted, oldest first. */
export function summaryOf(id: string, calls: readonly StoredCall[]): BlockSummary {
  const failedCalls = calls.filter(({ outcome }) => outcome !== 'ok');
  const failed: Record<string, number> = {};
  for (const caller of failedCalls.map(callerOf)) failed[caller] = (failed[caller] ?? 0) + 1;
  const prompts = new Set(calls.flatMap((call) => promptKeyOf(call) ?? []));
  return {
    id,
    count: calls.length,
    ok: calls.length - failedCalls.length,
    failed,
    firstAtMs: calls[0]?.atMs ?? 0,
    lastAtMs: calls.at(-1)?.atMs ?? 0,
    firstOkAtMs: calls.find(({ outcome }) => outcome === 'ok')?.atMs,
    firstFailedAtMs: failedCalls[0]?.atMs,
    prompts: [...prompts].map(digestOf),
    rulePages: rulePagesOf(calls),
  };
}

function rulePagesOf(calls: readonly StoredCall[]): [string, number[]][] {
  const pages = new Map<string, Set<number>>();
  for (const [at, { rules = [] }] of calls.entries()) {
    const page = Math.floor(at / PAGE_RECORDS);
    for (const rule of rules) pages.set(rule, (pages.get(rule) ?? new Set()).add(page));
  }
  return [...pages].map(([rule, all]) => [rule, [...all]]);
}

/** The pages that can have a record with this rule. Undefined if any page can. */
export function pagesWith(
  { rulePages }: BlockSummary,
  rule: string | undefined,
): readonly number[] | undefined {
  if (rule === undefined || rulePages === undefined) return undefined;
  return rulePages.find(([one]) => one === rule)?.[1] ?? [];
}
