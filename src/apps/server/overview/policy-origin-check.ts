/**
 * The overview's check of a policy that `halo policy sync` deploys from Git. It reports the active
 * commit, and a problem if the sync has stopped or failed.
 */
import type { Info } from '#http/schema/info.js';
import { type PolicyOrigin, readOrigin } from '../policy/policy-origin.js';
import { replicaStatusOf } from '../replica-status.js';
import type { OverviewContext } from './context.js';
import type { Problem } from './problem-codes.js';
import type { overview } from './schemas.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    readonly policyDir: string | null | undefined;
  }
}

/**
 * The sync counts as stopped after this time, which is many runs of a timer that fires every
 * minute.
 */
const CHECKED_WITHIN_MS = 30 * 60_000;
const COMMIT_SHOWN = 12;

export async function checkPolicyOrigin({
  policyDir,
  status,
  readiness,
  clock,
}: OverviewContext): Promise<
  Pick<Info<typeof overview>, 'policyCommit'> & { problems?: Problem[] }
> {
  const origin = policyDir ? await readOrigin(policyDir) : undefined;
  if (origin === undefined) return {};
  const { branch, commit, digest, checkedAtMs } = origin;
  // The files may not be loaded yet, or may have been edited on the server.
  const isActive = replicaStatusOf(await status(), readiness()).policy.digest === digest;
  return {
    problems: problemsOf(origin, clock.wallMs()),
    ...(isActive && { policyCommit: { branch, commit, checkedAtMs } }),
  };
}

function problemsOf(origin: PolicyOrigin, nowMs: number): Problem[] {
  const { branch, commit, failure, checkedAtMs } = origin;
  const shared = { code: 'policy_sync_failing', severity: 'warning' } as const;
  const kept = `Commit ${commit.slice(0, COMMIT_SHOWN)} stays deployed.`;
  if (nowMs - checkedAtMs > CHECKED_WITHIN_MS) {
    const title = 'The policy is no longer updated from Git';
    const detail = `${branch} was last fetched at ${new Date(checkedAtMs).toISOString()}. ${kept}`;
    return [{ ...shared, title, detail, nextStep: 'Check that halos-policy.timer is active.' }];
  }
  if (failure === undefined) return [];
  const detail = `${failure.reason}\n${kept}`;
  if (failure.commit === undefined) {
    const title = `The policy branch ${branch} cannot be fetched`;
    return [{ ...shared, title, detail, nextStep: 'Check the repository and its credentials.' }];
  }
  const title = `Commit ${failure.commit.slice(0, COMMIT_SHOWN)} of the policy was rejected`;
  return [{ ...shared, title, detail, nextStep: `Push a corrected commit to ${branch}.` }];
}
