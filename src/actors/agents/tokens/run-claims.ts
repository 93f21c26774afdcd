/**
 * Reads which CI job or Kubernetes pod (the run) a verified workload token was issued to. Halos
 * records the run with the workload's calls.
 */
import type { Run } from '#identity/job.js';
import { isRecord } from '#runtime/json.js';
import type { Members } from './jws.js';

/** The claim for each field of a run: that of GitHub Actions, then that of GitLab. */
const CLAIMS = {
  repository: ['repository', 'project_path'],
  commit: ['sha'],
  id: ['run_id', 'job_id'],
  initiator: ['actor', 'user_login'],
  job: ['check_run_id'],
  event: ['event_name', 'pipeline_source'],
  ref: ['ref'],
  headRef: ['head_ref'],
  runner: ['runner_environment'],
} as const;
/**
 * A usable value. Ten of them fit in a token. A longer one is omitted, since a part of it could be
 * ambiguous.
 */
const VALUE = /^[!-~]{1,200}$/;

/** Returns the run that the claims describe, or undefined if they describe none. */
export function runOf(payload: Members): Run | undefined {
  const stated = Object.entries(CLAIMS).flatMap(([field, names]) => {
    const value = names.map((name) => claimText(payload, name)).find((one) => VALUE.test(one));
    return value === undefined ? [] : [[field, value] as const];
  });
  const pod = podOf(payload['kubernetes.io']);
  if (VALUE.test(pod)) stated.push(['pod', pod]);
  return stated.length === 0 ? undefined : Object.fromEntries(stated);
}

/** Returns `namespace/pod`, or '' unless the token of a service account is bound to a pod. */
function podOf(claim: unknown): string {
  if (!isRecord(claim) || !isRecord(claim['pod'])) return '';
  const parts = [claimText(claim, 'namespace'), claimText(claim['pod'], 'name')];
  return parts.includes('') ? '' : parts.join('/');
}

function claimText(payload: Members, name: string): string {
  const value = payload[name];
  const text = typeof value === 'string' || Number.isSafeInteger(value) ? String(value) : '';
  // GitHub keeps the ID when a run is repeated, which must not inherit the earlier approvals.
  const attempt = name === 'run_id' ? claimText(payload, 'run_attempt') : '';
  return text === '' || attempt === '' ? text : `${text}/${attempt}`;
}
