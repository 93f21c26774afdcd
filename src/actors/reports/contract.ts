/** The calls through which gateways report the outcomes of an experiment's or a rollout's run. */

import type { Observations } from '#client/releases/run-observations.js';
import { actor, write } from '#runtime/actors/contract.js';
import type { AsGateway } from '../releases/contract.js';

/** One arm's cumulative totals since the gateway process started. */
export interface ReportedArm {
  readonly count: number;
  readonly sums: Readonly<Record<string, number>>;
}

/**
 * One gateway process's totals for one reporter, a group of units (`../releases/report-rows.ts`).
 * Codes: `token_unknown`, `run_over`, `metric_missing`, `store_full`.
 */
export interface Report extends AsGateway {
  readonly run: string;
  readonly reporter: number;
  readonly instance: string;
  readonly sequence: number;
  readonly current: ReportedArm;
  readonly candidate: ReportedArm;
}

/** For whom the candidate worked or failed. Codes: `token_unknown`, `run_over`, `store_full`. */
export interface Observe extends AsGateway, Observations {
  readonly run: string;
  readonly id: string;
}

export const reports = actor(
  'reports',
  { threadIndex: 3 },
  {
    /** Stores a report. Returns false if one with the same or a higher sequence is stored. */
    put: write<Report, boolean>(),
    /** Merges observations. Returns false if they are already stored. */
    observe: write<Observe, boolean>(),
  },
);
