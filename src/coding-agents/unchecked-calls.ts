/**
 * The report in which a device counts the tool calls that ran unchecked: `hooks.onOutage` allowed
 * them during an outage, although the policy was enforced. `halod` sends it to the server.
 */

export const UNCHECKED_REPORT_KIND = 'halod.unchecked';

/** The facts of that report. The times are on the device's clock. */
export type UncheckedCalls = {
  /** The total since `firstAtMs`. It only grows, unless the device loses its count. */
  readonly calls: number;
  readonly firstAtMs: number;
  readonly lastAtMs: number;
};

/** The end of the year 9999, after which a time has no RFC 3339 form. */
const TIME_MS_MAX = 253_402_300_799_999;

/** Decodes a report's facts. Undefined if they are invalid: a device can report anything. */
export function uncheckedCallsIn(
  facts: Readonly<Record<string, unknown>>,
): UncheckedCalls | undefined {
  const { calls, firstAtMs, lastAtMs } = facts;
  if (!isCount(calls) || calls === 0 || !isTime(firstAtMs) || !isTime(lastAtMs)) return undefined;
  return { calls, firstAtMs, lastAtMs };
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function isTime(value: unknown): value is number {
  return isCount(value) && value <= TIME_MS_MAX;
}
