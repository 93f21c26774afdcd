import { actor, write } from '../../../runtime/actors/contract.js';
import type { AsGateway } from '../releases/contract.js';

/** One arm's cumulative totals since the gateway process started. */
export interface ReportedArm {
  readonly count: number;
  readonly sums: Readonly<Record<string, number>>;
}

/** Codes: `token_unknown`, `run_over`, `metric_missing`, `report_limit_reached`, `store_full`. */
export interface Report extends AsGateway {
  readonly run: string;
  readonly reporter: number;
  readonly instance: string;
  readonly sequence: number;
  readonly current: ReportedArm;
  readonly candidate: ReportedArm;
}

export const reports = actor(
  'reports',
  { place: 3 },
  {
    /** False if a report with the same or a higher sequence is already stored. */
    put: write<Report, boolean>(),
  },
);
