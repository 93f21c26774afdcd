/**
 * The documents that hold the outcomes which gateways report for a run. Units (sessions or devices)
 * are hashed into 64 groups, called reporters. Each gateway process has a row per reporter, and the
 * reports actor keeps the sum of each reporter's rows up to date. A controller tick thus reads 64
 * totals per run, however many gateways report. A run's documents are deleted a week after it ends.
 *
 * A run is one period of measurement of an experiment or a rollout, and a tick is one pass of the
 * loop that evaluates runs.
 */

import { REPORTERS } from '#client/releases/assignment.js';
import { fromJson } from '#runtime/json.js';
import type { Fence } from '#runtime/leases/lease.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { DocumentKey, Store } from '#storage/store.js';
import { NOTHING_OBSERVED, type Observed } from './observed.js';
import type { Totals } from './verdict.js';

const REPORT_KIND = 'report';
const FINISHED_KIND = 'finished-run';
const KEPT_MS = 7 * DAY_MS;
const DELETE_BATCH_MAX = 500;

/** The latest report of one gateway process for one reporter. */
export function rowKey(
  run: string,
  reporter: number,
  gateway: string,
  instance: string,
): DocumentKey {
  return { kind: REPORT_KIND, id: `${run}/row/${reporter}/${gateway}/${instance}` };
}

/** The sum of a reporter's rows. */
export function totalsKey(run: string, reporter: number): DocumentKey {
  return { kind: REPORT_KIND, id: `${run}/totals/${reporter}` };
}

/** Holds the rows of several processes once the run has reached `ROWS_MAX` individual rows. */
export function sharedRowsKey(run: string, reporter: number, document: number): DocumentKey {
  return { kind: REPORT_KIND, id: `${run}/shared/${reporter}/${document}` };
}

export function observedKey(run: string): DocumentKey {
  return { kind: REPORT_KIND, id: `${run}/observed` };
}

export function rowCountKey(run: string): DocumentKey {
  return { kind: REPORT_KIND, id: `${run}/count` };
}

/** Marks a finished run. The IDs sort by the time at which their reports expire. */
export function finishedKey(run: string, nowMs: number): DocumentKey {
  return {
    kind: FINISHED_KIND,
    id: `${String(Math.floor(nowMs) + KEPT_MS).padStart(16, '0')}/${run}`,
  };
}

/** One entry for each reporter that has reported. */
export async function readTotals(store: Store, run: string): Promise<Totals[]> {
  const keys = Array.from({ length: REPORTERS }, (_, reporter) => totalsKey(run, reporter));
  const documents = await store.documents(keys);
  // A fixed order makes the floating-point sums, and so the verdict, repeatable.
  documents.sort((one, other) => (one.id < other.id ? -1 : 1));
  return documents.map(({ body }) => fromJson(body) as Totals);
}

export async function readObserved(store: Store, run: string): Promise<Observed> {
  const [document] = await store.documents([observedKey(run)]);
  return document === undefined ? NOTHING_OBSERVED : (fromJson(document.body) as Observed);
}

/** Deletes one page of expired reports. Returns false if no run's reports have expired. */
export async function deleteExpiredReports(
  store: Store,
  fence: Fence,
  nowMs: number,
): Promise<boolean> {
  const [marker] = await store.listDocuments(FINISHED_KIND, '', 1);
  const [expiresAt, run] = marker?.id.split('/') ?? [];
  if (marker === undefined || Number(expiresAt) > nowMs) return false;
  const page = await store.listDocuments(REPORT_KIND, `${run}/`, DELETE_BATCH_MAX);
  const ofRun = page.filter(({ id }) => id.startsWith(`${run}/`));
  const expired = ofRun.length < DELETE_BATCH_MAX ? [...ofRun, marker] : ofRun;
  const documents = expired.map(({ kind, id }) => ({ op: 'delete', kind, id }) as const);
  await store.commit({ streams: [], position: await store.position(), fence }, () => ({
    documents,
  }));
  return true;
}
