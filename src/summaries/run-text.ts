/**
 * Describes the run of a CI job for a reviewer of its calls: where it came from, and whether the
 * job has checked out other code than its token names.
 */
import type { Received } from '#command-line/api/read-response.js';
import type { callSummary, jobRun } from './schemas.js';

type Run = Received<typeof jobRun>;
type Checkout = Pick<Received<typeof callSummary>, 'run' | 'checkout'>;

/** The events for which GitHub's token names the default branch, whatever the job checks out. */
const INDIRECT_EVENTS: readonly unknown[] = [
  'issue_comment',
  'pull_request_target',
  'workflow_run',
];

/**
 * Describes a run, as in `acme/shop, commit 4f2a9c1, run 812/1, started by ann, event push, branch
 * main`.
 */
export function runText(run: Run): string {
  const { repository, commit, id, initiator, job, event, ref, headRef, pod } = run;
  const parts = [
    repository,
    commit && `commit ${commit}`,
    id && `run ${id}`,
    initiator && `started by ${initiator}`,
    job && `job ${job}`,
    event && `event ${event}`,
    ref && (ref.startsWith('refs/heads/') ? ref.replace('refs/heads/', 'branch ') : `ref ${ref}`),
    headRef && `pull request from ${headRef}`,
    pod && `pod ${pod}`,
  ];
  return parts.filter(Boolean).join(', ');
}

export function checkoutText({ checkout }: Checkout): string | undefined {
  return checkout && `Checked out: ${checkout} (reported by the job)`;
}

/** Returns a warning if the job may be running other code than its token names. */
export function checkoutWarning({ run, checkout }: Checkout): string | undefined {
  if (run?.commit === undefined || checkout === run.commit) return undefined;
  if (checkout !== undefined) return 'Warning: the checkout is not the commit in the job’s token.';
  return INDIRECT_EVENTS.includes(run.event)
    ? 'Warning: the job reported no checkout, and can be running the code of a pull request.'
    : undefined;
}

/** The value with which a filter on calls selects this job alone. */
export function runFilterOf({ job, id, pod }: Run): string | undefined {
  return job ?? id ?? pod;
}

/** Accepts a job, a pod with or without its namespace, or a run with or without its attempt. */
export function isRunNamed({ id, job, pod }: Run, name: string): boolean {
  return [id, id?.split('/')[0], job, pod, pod?.split('/')[1]].includes(name);
}
