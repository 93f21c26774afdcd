/**
 * Reads and audits the tool calls that devices ran unchecked during an outage. A device reports its
 * running total, so the stored report shows how many calls the audit log already has.
 */

import {
  UNCHECKED_REPORT_KIND,
  type UncheckedCalls,
  uncheckedCallsIn,
} from '#coding-agents/unchecked-calls.js';
import { DEVICE_REPORTER, type Report, reportKey } from './contract.js';
import type { FleetState } from './state.js';

export function uncheckedCallsOf(
  { reports }: FleetState,
  device: string,
): UncheckedCalls | undefined {
  const reporter = DEVICE_REPORTER + device;
  return totalIn(reports.get(reportKey({ reporter, kind: UNCHECKED_REPORT_KIND })));
}

export function totalIn(report: Report | undefined): UncheckedCalls | undefined {
  return report?.kind === UNCHECKED_REPORT_KIND ? uncheckedCallsIn(report.data) : undefined;
}

/**
 * Returns how many calls `total` adds to the stored total. The result is negative for a report that
 * a newer one has overtaken.
 */
export function addedCalls(total: UncheckedCalls, stored: UncheckedCalls | undefined): number {
  // A different first call means that the device has lost its count, and has started a new one.
  if (stored?.firstAtMs !== total.firstAtMs) return total.calls;
  const difference = total.calls - stored.calls;
  // A device that was restored from a backup reports a lower total. Its last call is still new.
  return total.lastAtMs > stored.lastAtMs ? Math.max(difference, 1) : difference;
}
