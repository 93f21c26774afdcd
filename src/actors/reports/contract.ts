import type { Observations } from '#client/releases/run-observations.js';
import { actor, write } from '#runtime/actors/contract.js';
import type { AsGateway } from '../releases/contract.js';

/** One arm's cumulative totals since the gateway process started. */
export interface ReportedArm {
  readonly count: number;
  readonly sums: Readonly<Record<string, number>>;
}

/** Codes: `token_unknown`, `run_over`, `metric_missing`, `store_full`. */
export interface Report extends AsGateway {
  readonly run: string;
  readonly reporter: number;
  readonly instance: string;
  readonly sequence: number;
  readonly current: ReportedArm;
  readonly candidate: ReportedArm;
}

/** Codes: `token_unknown`, `run_over`, `store_full`. */
export interface Observe extends AsGateway, Observations {
  readonly run: string;
  readonly id: string;
}

export const reports = actor(
  'reports',
  { threadIndex: 3 },
  {
    /** False if a report with the same or a higher sequence is already stored. */
    put: write<Report, boolean>(),
    /** False if these observations are already stored. */
    observe: write<Observe, boolean>(),
  },
);
