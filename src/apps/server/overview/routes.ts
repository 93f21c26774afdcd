/** `GET /overview`: merges the checks of `overview/checks.ts` that the caller's roles allow. */

import { httpProblems } from '#http/problems/problems.js';
import { defineRoute, type RouteContext, rolesOf } from '#http/routes/route.js';
import { mayActAs } from '#identity/roles.js';
import { toFailure } from '#runtime/failure.js';
import { type Findings, OVERVIEW_CHECKS, type OverviewCheck } from './checks.js';
import type { OverviewContext } from './context.js';
import type { ProblemKind } from './problem-metric.js';
import { replicasRoute } from './replicas.js';
import { overview } from './schemas.js';

/** All open consoles share one run of the checks for this long. */
const SHARED_MS = 1_000;

interface Run {
  readonly startedMs: number;
  readonly asOfMs: number;
  /** In the order of `OVERVIEW_CHECKS`. */
  readonly findings: Promise<readonly Findings[]>;
}

/** The latest run of each HTTP server. */
const runs = new WeakMap<RouteContext, Run>();

function currentRun(context: RouteContext): Run {
  const startedMs = context.clock.monotonicMs();
  const last = runs.get(context);
  if (last !== undefined && startedMs - last.startedMs < SHARED_MS) return last;
  const findings = Promise.all(OVERVIEW_CHECKS.map((check) => findingsOf(check, context)));
  const run = { startedMs, asOfMs: context.clock.wallMs(), findings };
  runs.set(context, run);
  return run;
}

/**
 * Runs one check. A check that fails becomes a problem, so that it hides no others. A storage
 * outage is a 503.
 */
async function findingsOf(check: OverviewCheck, context: OverviewContext): Promise<Findings> {
  try {
    return await check.run(context);
  } catch (error) {
    if (toFailure(error).failure === httpProblems.store_unavailable.code) throw error;
    return failedCheck(check, error);
  }
}

function failedCheck({ name }: OverviewCheck, error: unknown): Findings {
  const problem = {
    code: 'check_failed',
    severity: 'warning',
    title: `Could not check ${name}`,
    detail: `The check failed with the error ${toFailure(error).failure}.`,
    nextStep: 'If this persists, look up the error code and check the server log.',
  } as const;
  return { problems: [problem] };
}

/** The problems that raise an alert. During a storage outage, those that can still be checked. */
export async function currentProblems(context: OverviewContext): Promise<ProblemKind[]> {
  const findings = OVERVIEW_CHECKS.filter(({ onlyCounts }) => !onlyCounts).map((check) =>
    check.run(context).catch((error: unknown) => failedCheck(check, error)),
  );
  const problems = (await Promise.all(findings)).flatMap((found) => found.problems ?? []);
  return problems.filter(({ silent }) => !silent).map(({ code, severity }) => ({ code, severity }));
}

const getOverview = defineRoute({
  operationId: 'getOverview',
  summary: 'Get current problems, counts, spend and the status of all replicas',
  method: 'GET',
  path: '/api/v1/overview',
  callers: ['viewer'],
  worksWithoutPolicy: true,
  answers: [
    {
      status: 200,
      description: 'What the caller’s roles may see, up to one second old.',
      body: overview,
    },
  ],
  caching: 'private-entity-tag',
  handle: async ({ caller }, context) => {
    const { asOfMs, findings } = currentRun(context);
    const visible = (await findings).filter((_, at) =>
      mayActAs(rolesOf(caller), OVERVIEW_CHECKS[at]?.role ?? 'admin'),
    );
    const problems = visible.flatMap((found) => found.problems ?? []);
    const info = {
      asOfMs,
      problems: ['critical', 'warning'].flatMap((level) =>
        problems.filter(({ severity }) => severity === level),
      ),
      hooks: visible.find((found) => found.hooks)?.hooks,
      counts: Object.assign({}, ...visible.map((found) => found.counts)),
      replicas: visible.flatMap((found) => found.replicas ?? []),
      policyCommit: visible.find((found) => found.policyCommit)?.policyCommit,
      spend: visible.flatMap((found) => found.spend ?? []),
    };
    return { status: 200, info };
  },
});

export const overviewRoutes = [getOverview, replicasRoute];
