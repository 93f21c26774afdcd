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
 * Returns how many calls `total` adds to the stored one. That is negative for a report that a newer
 * one has overtaken. Another first call means that the device has lost its count, and begun anew.
 */
export function addedCalls(total: UncheckedCalls, stored: UncheckedCalls | undefined): number {
  return stored?.firstAtMs === total.firstAtMs ? total.calls - stored.calls : total.calls;
}
