/**
 * The checks behind `GET /overview`, which lists an installation's current problems, each with a
 * next step. A feature reports its problems with one entry in `OVERVIEW_CHECKS`, and they appear in
 * the metric `halo_problems` too.
 */

import { basename } from 'node:path';
import { auditExport } from '#actors/audit-export/contract.js';
import { type BudgetSummary, budgets } from '#actors/budgets/contract.js';
import { isRateLimit } from '#actors/budgets/period-lengths.js';
import { decisions } from '#actors/decisions/contract.js';
import { devices } from '#actors/devices/contract.js';
import { killList } from '#actors/kill-list/contract.js';
import type { ReplicaStatus } from '#actors/leader/contract.js';
import { releases } from '#actors/releases/contract.js';
import { requests } from '#actors/requests/contract.js';
import { deliveriesOf } from '#delivery/outbox/status.js';
import type { Info } from '#http/schema/info.js';
import type { Role } from '#identity/roles.js';
import { plural } from '#runtime/text/plural.js';
import { shortList } from '#runtime/text/short-list.js';
import { verificationProblems } from './audit-check.js';
import { checkBackups } from './backup-check.js';
import { checkCatalogs } from './catalog-check.js';
import { checkConnections } from './connections-check.js';
import type { OverviewContext } from './context.js';
import { checkLosses, checkVacuum } from './database-check.js';
import { checkFindings } from './findings-check.js';
import { checkFleet } from './fleet-check.js';
import { type GatewayState, gatewayStates } from './gateway-states.js';
import { checkHalodVersions } from './halod-check.js';
import { checkHookMode } from './hook-mode-check.js';
import { checkHooks } from './hooks-check.js';
import { onHosts } from './host-list.js';
import { checkKeys } from './keys-check.js';
import { checkLeavers } from './leavers-check.js';
import { checkLeftovers } from './leftovers-check.js';
import { checkLimits } from './limits-check.js';
import { checkNames } from './names-check.js';
import { checkPolicyOrigin } from './policy-origin-check.js';
import { policySpreadProblems } from './policy-spread-check.js';
import { checkPrices } from './prices-check.js';
import type { Problem } from './problem-codes.js';
import { provisionProblems } from './provisions-check.js';
import { knownReplicas, replicaName, vanishedProblems } from './replicas.js';
import { checkRetention } from './retention-check.js';
import { checkRules } from './rules-check.js';
import { checkSafetyStops } from './safety-stops-check.js';
import type { overview } from './schemas.js';
import { checkScim } from './scim-check.js';
import { checkTeamless } from './teamless-check.js';
import { checkTelemetry } from './telemetry-check.js';
import { checkTrial } from './trial-check.js';
import { checkUnbudgeted } from './unbudgeted-check.js';

export type Findings = Partial<Omit<Info<typeof overview>, 'asOfMs' | 'problems'>> & {
  readonly problems?: readonly Problem[];
};

/** Runs at most once a second on each HTTP thread, for all callers together. */
export interface OverviewCheck {
  /** Completes "Could not check …". */
  readonly name: string;
  /** The role needed to see the findings. */
  readonly role: Role;
  /** Set if the check never finds a problem, so that the metrics skip it. */
  readonly onlyCounts?: true;
  readonly run: (context: OverviewContext) => Promise<Findings>;
}

/** A healthy replica appends this many audit events within a second. */
const AUDIT_BACKLOG_MAX = 1_000;
/** A healthy leader delivers an event within seconds. */
const DELIVERY_WAIT_MAX_SECONDS = 60;
const APPROVALS_COUNTED_MAX = 100;
/** Gateways reported individually; the counts cover the rest. */
const GATEWAYS_NAMED_MAX = 10;

async function checkReplicas(context: OverviewContext): Promise<Findings> {
  const known = await knownReplicas(context);
  const all = known.running;
  // Report a problem once: replicas share the audit backlog, and usually the policy directory.
  const distinct = new Map<string, Problem>();
  for (const problem of all.flatMap(replicaProblems)) {
    const key = problem.code === 'audit_backlog' ? problem.code : problem.title + problem.detail;
    distinct.getOrInsert(key, problem);
  }
  const ofLog = verificationProblems(all, context.clock.wallMs());
  const lacking = await provisionProblems(all, context);
  const problems = [
    ...ofLog,
    ...distinct.values(),
    ...policySpreadProblems(all),
    ...lacking,
    ...vanishedProblems(known),
  ];
  return { replicas: all, problems };
}

function* problemsOfReplica(replica: ReplicaStatus): Generator<Problem> {
  const { ready, reasons, policy, auditBacklog = 0, auditError } = replica;
  if (!ready) {
    yield {
      code: 'replica_unready',
      severity: 'critical',
      title: `Replica ${replicaName(replica)} is not ready`,
      detail: `It reports: ${reasons.join('; ').replace(/\.$/, '')}.`,
      nextStep: 'Check its log and its connection to storage.',
    };
  }
  if (replica.databaseLoginError !== undefined) {
    yield {
      code: 'database_login_rejected',
      severity: 'warning',
      title: 'The database rejects new connections',
      detail: `${replica.databaseLoginError} Replicas serve on their open connections.`,
      nextStep:
        'Update the database URL file, or free up connections. Do not restart a replica until ' +
        'then: it could not reconnect.',
    };
  }
  if (replica.databaseDnsError !== undefined) {
    yield {
      code: 'database_dns_failing',
      severity: 'warning',
      title: `Replica ${replicaName(replica)} cannot resolve the database host`,
      detail: `${replica.databaseDnsError} The replica uses the last known address.`,
      nextStep: 'Repair DNS. A minute after its last answer, the replica becomes unready.',
    };
  }
  for (const { file, reason } of replica.rejectedFiles ?? []) {
    const cause = reason.includes(file) ? reason : `${file}: ${reason}`;
    yield {
      code: 'file_rejected',
      severity: 'warning',
      title: `Replica ${replicaName(replica)} cannot reload ${basename(file)}`,
      detail: cause.endsWith('.') ? cause : `${cause}.`,
      nextStep: 'Fix the file. Its change has no effect until then, and a restart can fail.',
    };
  }
  const issue = policy.issues.find(({ severity }) => severity === 'error');
  if (issue !== undefined) {
    yield {
      code: 'policy_rejected',
      severity: policy.digest === undefined ? 'critical' : 'warning',
      title:
        policy.digest === undefined
          ? 'No valid policy is loaded'
          : 'The latest policy change was rejected',
      detail: `${issue.file}, line ${issue.line}: ${issue.message}`,
      nextStep: 'Fix the file, and validate the policy directory before you deploy it again.',
    };
  }
  if (auditError !== undefined) {
    yield {
      code: 'audit_stopped',
      severity: 'critical',
      title: 'The audit log is not being written',
      detail: auditError,
      nextStep: 'Look up the error code. Events wait in storage until it is resolved.',
    };
  } else if (auditBacklog > AUDIT_BACKLOG_MAX) {
    yield {
      code: 'audit_backlog',
      severity: 'warning',
      title: 'The audit log is falling behind',
      detail: `${auditBacklog.toLocaleString('en-US')} events are waiting to be appended.`,
      nextStep: 'Check the database load. Waiting events are stored and will not be lost.',
    };
  }
}

function replicaProblems(replica: ReplicaStatus): Problem[] {
  const subject = { kind: 'replica', id: replica.id };
  return [...problemsOfReplica(replica)].map((problem) => ({ ...problem, subject }));
}

async function checkGateways({ ask }: OverviewContext): Promise<Findings> {
  const [all, { entries }] = await Promise.all([gatewayStates(ask), ask(killList).list()]);
  const lagging = all.filter(({ state }) => state === 'lagging');
  const disconnected = all.filter(({ state }) => state === 'disconnected');
  // A gateway that polls has no connection, which matters only while a kill needs confirming.
  const reported = [...lagging, ...(entries.length > 0 ? disconnected : [])];
  const vanished = entries.length > 0 ? all.flatMap(vanishedProcesses) : [];
  return {
    problems: [...reported.map(gatewayProblem), ...vanished].slice(0, GATEWAYS_NAMED_MAX),
    counts: {
      gateways: all.length,
      connectedGateways: all.length - disconnected.length,
      laggingGateways: lagging.length,
      kills: entries.length,
    },
  };
}

/**
 * Reports the disconnected processes of a connected gateway. A gateway without any connection is
 * reported as a whole.
 */
function vanishedProcesses({ id, name, state, awaited }: GatewayState): Problem[] {
  const hosts = onHosts(awaited.filter(({ connected }) => !connected));
  if (state === 'disconnected' || hosts === '') return [];
  return [
    {
      code: 'gateway_disconnected',
      severity: 'warning',
      title: `Gateway ${name} is not connected${hosts}`,
      detail: 'A process lacks the current kill list, and may still allow killed targets.',
      nextStep: 'Check its network path, or forget the process if it has stopped.',
      subject: { kind: 'gateway', id },
    },
  ];
}

function gatewayProblem({ id, name, state, behind, awaited }: GatewayState): Problem {
  const shared = { severity: 'warning', subject: { kind: 'gateway', id } } as const;
  if (state === 'lagging') {
    const changes = plural(behind, 'change', `${behind} changes`);
    return {
      ...shared,
      code: 'gateway_lagging',
      title: `Gateway ${name} is lagging${onHosts(awaited.filter(({ connected }) => connected))}`,
      detail: `It has not acknowledged the last ${changes} to the kill list.`,
      nextStep: 'Check its load and its network path. It may still allow killed targets.',
    };
  }
  return {
    ...shared,
    code: 'gateway_disconnected',
    title: `Gateway ${name} is not connected`,
    detail: 'It cannot confirm that it enforces the current kill list.',
    nextStep: 'Check that it is running, or remove it if it is no longer in use.',
  };
}

async function checkBudgets({ ask }: OverviewContext): Promise<Findings> {
  const spend = await ask(budgets).summaries();
  return { spend, counts: { budgets: spend.length }, problems: spend.flatMap(budgetProblems) };
}

function budgetProblems({ budget, exhausted, nearlyExhausted }: BudgetSummary): Problem[] {
  if (isRateLimit(budget)) return [];
  const shared = { severity: 'warning', subject: { kind: 'budget', id: budget.name } } as const;
  const others = budget.per === 'key' ? 'API keys' : 'subjects';
  const who = ({ count, first }: BudgetSummary['exhausted']): string =>
    count === 1
      ? `${first[0]} has`
      : `${count} ${budget.subjects === 'user' ? 'users' : others} have`;
  const names = ({ count, first }: BudgetSummary['exhausted']): string =>
    shortList(first, first.length, count);
  const over: Problem = {
    ...shared,
    code: 'budget_exhausted',
    title: `${who(exhausted)} exhausted the ${budget.name} budget`,
    detail: `Budget checks now fail for ${names(exhausted)}.`,
    nextStep: 'Raise the limit if the usage is expected, or kill the agent that causes it.',
  };
  const percent = Math.round(budget.alertAt * 100);
  const near: Problem = {
    ...shared,
    code: 'budget_nearly_exhausted',
    title: `${who(nearlyExhausted)} nearly exhausted the ${budget.name} budget`,
    detail: `At least ${percent}% of the limit is used by ${names(nearlyExhausted)}.`,
    nextStep: 'Review the usage, then raise the limit or kill the agent that causes it.',
  };
  return [...(exhausted.count > 0 ? [over] : []), ...(nearlyExhausted.count > 0 ? [near] : [])];
}

async function checkSinks({ ask }: OverviewContext): Promise<Findings> {
  const problems = (await ask(auditExport).sinks()).flatMap(({ name, lastError }): Problem[] => {
    if (lastError === null) return [];
    return [
      {
        code: 'audit_sink_failing',
        severity: 'warning',
        title: `Audit export to ${name} is failing`,
        detail: `${lastError.message}.`,
        nextStep:
          lastError.code === 'slack_token_rejected'
            ? 'Save a valid bot token in the sink’s `tokenFile`. Waiting messages are then sent.'
            : 'Check the destination. Delivery resumes where it stopped.',
        subject: { kind: 'sink', id: name },
      },
    ];
  });
  return { problems };
}

async function checkDeliveries({ status }: OverviewContext): Promise<Findings> {
  const problems = deliveriesOf((await status()).actors)
    .filter((one) => one.lastError !== undefined || one.oldestSeconds > DELIVERY_WAIT_MAX_SECONDS)
    .map(
      ({ destination, backlog, lastError }): Problem => ({
        code: 'delivery_failing',
        severity: 'warning',
        title: `Delivery to ${destination} is ${lastError === undefined ? 'stalled' : 'failing'}`,
        detail: `${backlog} waiting: ${lastError ?? 'no replica has attempted delivery'}`,
        nextStep: 'Check the destination and the leader. Delivery is retried for 30 days.',
      }),
    );
  return { problems };
}

async function checkReleases({ ask }: OverviewContext): Promise<Findings> {
  const all = await Promise.all([ask(releases).list('experiment'), ask(releases).list('rollout')]);
  const problems = all
    .flat()
    .filter(({ state }) => state === 'waiting')
    .map(
      ({ kind, name, candidate }): Problem => ({
        code: `${kind}_waiting`,
        severity: 'warning',
        title: `The ${kind} ${name} is waiting for approval`,
        detail: `The share of ${candidate} stays the same until it is approved.`,
        nextStep: 'Review its metrics, then approve it or roll it back.',
        subject: { kind, id: name },
      }),
    );
  return { problems };
}

async function countApprovals({ ask }: OverviewContext): Promise<Findings> {
  const { items } = await ask(decisions).approvals({
    status: 'pending',
    limit: APPROVALS_COUNTED_MAX,
    after: '',
  });
  return { counts: { pendingApprovals: items.length } };
}

/** All checks. Problems of equal severity appear in this order. */
export const OVERVIEW_CHECKS: readonly OverviewCheck[] = [
  { name: 'replicas', role: 'viewer', run: checkReplicas },
  { name: 'for lost writes', role: 'viewer', run: checkLosses },
  { name: 'the database’s vacuum', role: 'viewer', run: checkVacuum },
  { name: 'the policy’s origin', role: 'viewer', run: checkPolicyOrigin },
  { name: 'the policy trial', role: 'viewer', run: checkTrial },
  { name: 'the policy’s rules', role: 'viewer', run: checkRules },
  { name: 'gateways', role: 'viewer', run: checkGateways },
  { name: 'names', role: 'viewer', run: checkNames },
  { name: 'models', role: 'viewer', run: checkCatalogs },
  { name: 'prices', role: 'viewer', run: checkPrices },
  { name: 'budgets', role: 'viewer', run: checkBudgets },
  { name: 'spend without a budget', role: 'viewer', run: checkUnbudgeted },
  { name: 'spend outside teams', role: 'viewer', run: checkTeamless },
  { name: 'API keys', role: 'viewer', run: checkKeys },
  { name: 'limits', role: 'viewer', run: checkLimits },
  { name: 'overrides', role: 'viewer', run: checkLeftovers },
  { name: 'deprovisioned users', role: 'viewer', run: checkLeavers },
  { name: 'users outside SCIM', role: 'viewer', run: checkScim },
  { name: 'connections', role: 'viewer', run: checkConnections },
  { name: 'releases', role: 'viewer', run: checkReleases },
  { name: 'the fleet', role: 'viewer', run: checkFleet },
  { name: 'hooks', role: 'viewer', run: checkHooks },
  { name: 'telemetry of sign-ins', role: 'viewer', run: checkTelemetry },
  { name: 'safety stops', role: 'auditor', run: checkSafetyStops },
  { name: 'secret findings', role: 'admin', run: checkFindings },
  { name: 'halod’s versions', role: 'viewer', run: checkHalodVersions },
  { name: 'audit sinks', role: 'auditor', run: checkSinks },
  { name: 'retention and disks', role: 'viewer', run: checkRetention },
  { name: 'backups', role: 'viewer', run: checkBackups },
  { name: 'webhooks', role: 'viewer', run: checkDeliveries },
  { name: 'the mode of hooks', role: 'viewer', onlyCounts: true, run: checkHookMode },
  { name: 'pending approvals', role: 'approver', onlyCounts: true, run: countApprovals },
  {
    name: 'devices',
    role: 'viewer',
    onlyCounts: true,
    run: async ({ ask }) => ({ counts: await ask(devices).counts() }),
  },
  {
    name: 'access requests',
    role: 'viewer',
    onlyCounts: true,
    run: async ({ ask }) => ({ counts: { pendingRequests: await ask(requests).countPending() } }),
  },
];
