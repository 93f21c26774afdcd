/** A CI job or a pod whose coding agent runs the hook with a workload's token. */

/** The audience with which an entry of `workloads.yaml` opts in to the hook. */
export const HOOKS_AUDIENCE = 'halo:hooks';

/** What the workload's issuer states about one run. No part of it comes from the job itself. */
export type Run = {
  readonly repository?: string;
  readonly commit?: string;
  readonly id?: string;
  /** The issuer's name for the account that started the run, which is not a Halos user. */
  readonly initiator?: string;
};

/** What a verified token for `HOOKS_AUDIENCE` proves. */
export interface Job {
  readonly workload: string;
  readonly agent: string;
  readonly scope: readonly string[];
  /** The token's ID. */
  readonly root: string;
  /** Identifies the run, or else the token's holder, across renewals. Approvals belong to it. */
  readonly runKey: string;
  readonly run: Run | undefined;
}
