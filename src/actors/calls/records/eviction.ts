/**
 * Decides which call records are dropped when there are more than the limit. Pure.
 *
 * Records of denied and failed calls are the ones that get investigated, so successful calls go
 * first. Failures can take half of the limit from them. Beyond that, the callers with the most
 * failures lose their oldest, so an agent in a loop displaces only its own.
 */

/** The share of the limit in which successful calls never displace the others. */
const FAILED_SHARE = 0.5;

/** Numbers of records. The keys of `failed` identify callers. */
export interface Counts {
  ok: number;
  readonly failed: Map<string, number>;
}

/** How many of the oldest records to drop in each group. */
export function excessOf({ ok, failed }: Counts, recordsMax: number): Counts {
  const failedKeptMax = Math.max(Math.ceil(recordsMax * FAILED_SHARE), recordsMax - ok);
  const excess = new Map<string, number>();
  const callers = [...failed].sort(([, one], [, other]) => one - other);
  let failedKept = 0;
  for (const [at, [caller, count]] of callers.entries()) {
    const share = Math.floor((failedKeptMax - failedKept) / (callers.length - at));
    failedKept += Math.min(count, share);
    if (count > share) excess.set(caller, count - share);
  }
  return { ok: Math.max(0, ok - (recordsMax - failedKept)), failed: excess };
}
