/**
 * The part of the calls actor's contract for subscription seats. A coding agent on a subscription
 * calls its provider directly, so its device reports the usage itself.
 */
import type { ReportedCall } from '#coding-agents/claude-code/usage-events.js';
import type { Info } from '#http/schema/info.js';
import { read, write } from '#runtime/actors/contract.js';
import { REPORT_DEADLINE_MS } from '../records/call-store.js';
import type { SEAT_DIMENSIONS, SEAT_GROUPINGS, seatReport, usageToken } from './schemas.js';

export type SeatReport = Info<typeof seatReport>;
export type UsageToken = Info<typeof usageToken>;

export interface AddSeatCalls {
  readonly device: string;
  readonly user: string;
  /** The paying team, or ''. */
  readonly team: string;
  readonly calls: readonly ReportedCall[];
}

/** The period is that of a spend report. */
export interface SeatQuery {
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  readonly days?: number | undefined;
  readonly month?: 'this' | 'last' | undefined;
  readonly by: readonly (typeof SEAT_GROUPINGS)[number][];
  readonly filter: { readonly [Name in (typeof SEAT_DIMENSIONS)[number]]?: string | undefined };
  readonly top?: number | undefined;
}

export const seatCalls = {
  /** Issues the token with which the device that has this ID reports its usage. */
  usageToken: read<string, UsageToken>(),
  /** Returns the token's device, or null. Fails with `seat_usage_off` or `seat_rate_exceeded`. */
  admitExport: read<string, string | null>(),
  /** Idempotent. Returns the number of calls that were rejected, which excludes repeated ones. */
  addSeatCalls: write<AddSeatCalls, number>(),
  /** Reports the usage. Fails with `range_invalid` or `report_too_large`. */
  seatReport: read<SeatQuery, SeatReport>({ timeoutMs: REPORT_DEADLINE_MS }),
};
