/**
 * Detects a candidate that is plainly broken, without the traffic that a statistical verdict needs.
 * Gateways report for which users the candidate worked or failed, and their gaps: values that they
 * cannot serve, or metrics that they do not measure. This merges those reports for a run, and
 * decides whether the failure is obvious. Users are identified by small hashes. Pure.
 *
 * The candidate is the new value that an experiment or a rollout tries, and a run is one period in
 * which it is measured.
 */

import { GAPS_MAX, type Gap, type Observations } from '#client/releases/run-observations.js';

/** The fewest failing users for a rollback. Fewer could be explained by their own bad requests. */
const USERS_MIN = 3;
/** The fewest failed calls for a rollback: more than a few users' first calls and their retries. */
const FAILURES_MIN = 20;
/** A user for whom the candidate once worked is failing after this many failures in a row. */
const RELAPSE_MIN = 5;
/** Report IDs kept to detect retries. Each process adds about one before a retry arrives. */
const IDS_KEPT = 256;
/** How long a missing value or metric stays listed: one gateway's processes may differ. */
const GAP_KEPT_MS = 5 * 60_000;

export interface Observed {
  /** IDs of the latest reports, so that a repeated one is not counted again. */
  readonly ids: readonly string[];
  readonly worked: readonly number[];
  /** Failed calls by user, since the last report with a success for that user. */
  readonly failed: Readonly<Record<string, number>>;
  readonly gaps: readonly (Gap & { readonly gateway: string; readonly atMs: number })[];
}

export const NOTHING_OBSERVED: Observed = { ids: [], worked: [], failed: {}, gaps: [] };

/** Adds a gateway’s report to what is stored for the run. A repeated report changes nothing. */
export function merged(
  before: Observed,
  report: Observations & { readonly id: string; readonly gateway: string },
  nowMs: number,
): Observed {
  const { id, gateway } = report;
  if (before.ids.includes(id)) return before;
  const worked = new Set([...before.worked, ...report.worked]);
  const failed = { ...before.failed };
  for (const { user, calls } of report.failed) failed[user] = (failed[user] ?? 0) + calls;
  for (const user of report.worked) delete failed[user];
  const kept = before.gaps.filter(
    (gap) =>
      gap.gateway !== gateway ||
      (nowMs - gap.atMs < GAP_KEPT_MS &&
        !report.gaps.some(({ kind, name }) => kind === gap.kind && name === gap.name)),
  );
  const seen = report.gaps.map(({ kind, name }) => ({ kind, name, gateway, atMs: nowMs }));
  return {
    ids: [...before.ids, id].slice(-IDS_KEPT),
    worked: [...worked],
    failed,
    gaps: [...kept, ...seen].slice(-GAPS_MAX),
  };
}

/** Describes the failure if the candidate fails every call for most of its users. */
export function obviousFailure({ worked, failed }: Observed): string | undefined {
  const served = new Set(worked);
  const failing = Object.entries(failed).filter(
    ([user, calls]) => calls >= RELAPSE_MIN || !served.has(+user),
  );
  const failingUsers = failing.length;
  const workingUsers = served.size - failing.filter(([user]) => served.has(+user)).length;
  const calls = failing.reduce((total, [, one]) => total + one, 0);
  if (failingUsers < USERS_MIN || failingUsers <= workingUsers || calls < FAILURES_MIN)
    return undefined;
  const which = workingUsers === served.size ? 'every call' : 'every recent call';
  const who = `${failingUsers} of its ${failingUsers + workingUsers} users`;
  return `The candidate failed ${which} for ${who}, while the current value worked.`;
}

/** Describes the gaps in sorted sentences, so that the stored verdict changes only if they do. */
export function gapTexts({ gaps }: Observed): string[] {
  const texts = gaps.map(({ kind, name, gateway }) =>
    kind === 'value'
      ? `The gateway ${gateway} cannot serve ${name}. Add it to that gateway’s configuration.`
      : `The gateway ${gateway} does not report the metric ${name}, so it counts no requests.`,
  );
  return [...new Set(texts)].sort();
}
