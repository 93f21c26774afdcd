/**
 * Overflow storage for a run's reports. Each start of a gateway process adds rows, so once a run
 * has `ROWS_MAX`, further rows share a fixed number of documents, which keep the processes that
 * reported most recently. An evicted row's counts stay in its reporter's totals, so gateway
 * restarts need no more space. Pure.
 */

import { hash } from 'node:crypto';
import type { Totals } from '../releases/verdict.js';

/** Shared documents per reporter. With `ROWS_KEPT` rows each, they fit about 250 processes. */
const DOCUMENTS = 32;
const ROWS_KEPT = 8;
/** Evicted process names per document: enough to recognize one after about 2,000 other starts. */
const EVICTED_KEPT = 64;

export type Row = Totals & { readonly sequence: number };

/** Both lists are oldest first. */
export interface SharedRows {
  readonly rows: readonly (Row & { readonly process: string })[];
  readonly evicted: readonly string[];
}

export const NO_SHARED_ROWS: SharedRows = { rows: [], evicted: [] };

/** A short name for a gateway process, and the document that holds its rows. */
export function placeOf(gateway: string, instance: string): { process: string; document: number } {
  const digest = hash('sha256', `${gateway}/${instance}`);
  const document = Number.parseInt(digest.slice(0, 2), 16) % DOCUMENTS;
  return { process: digest.slice(2, 14), document };
}

export function withRow({ rows, evicted }: SharedRows, process: string, row: Row): SharedRows {
  const all = [...rows.filter((one) => one.process !== process), { ...row, process }];
  const pushedOut = all.slice(0, -ROWS_KEPT).map((one) => one.process);
  return {
    rows: all.slice(-ROWS_KEPT),
    evicted: [...evicted.filter((one) => one !== process), ...pushedOut].slice(-EVICTED_KEPT),
  };
}
