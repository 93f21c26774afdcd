/** The calls actor's calls and types for the self-reported usage of subscription seats. */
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
  /** For the device with this ID. */
  usageToken: read<string, UsageToken>(),
  /** The token's device, or null. Codes: `seat_usage_off`, `seat_rate_exceeded`. */
  admitExport: read<string, string | null>(),
  /** Idempotent. Returns the number of calls that were rejected, which excludes repeated ones. */
  addSeatCalls: write<AddSeatCalls, number>(),
  /** Codes: `range_invalid`, `report_too_large`. */
  seatReport: read<SeatQuery, SeatReport>({ timeoutMs: REPORT_DEADLINE_MS }),
};
