/** Summarizes this replica's status, and publishes it for the overview of the other replicas. */

import { hostname } from 'node:os';
import { auditFacts } from '#actors/audit-chain/metrics.js';
import { policyFacts } from '#actors/decisions/metrics.js';
import type { ActorFigures, PublishStatus, ReplicaStatus } from '#actors/leader/contract.js';
import { actorFigures } from '#actors/leader/schemas.js';
import type { Readiness } from '#http/routes/probe-routes.js';
import { bodyOf } from '#http/schema/info.js';
import type { HistogramSnapshot } from '#runtime/histogram.js';
import type { PlacedActor } from '#runtime/threads/supervisor.js';
import type { Clock } from '#runtime/time/clock.js';
import { RecentPolicies } from './policy/recent-policies.js';
import type { StatusDocument } from './services.js';

/**
 * How long a published status lasts, and so a crashed replica stays listed. It outlasts two failed
 * renewals.
 */
const TTL_MS = 20_000;
const RENEW_MS = 5_000;
const ISSUES_MAX = 20;
/**
 * Captures a replica's start time. Its ID is `rep_` and a UUID version 7, which begins with that
 * time.
 */
const ID_TIME = /^rep_([\da-f]{8})-([\da-f]{4})/;

const HOST = hostname();

/** What every actor reports about its mailbox and its restarts. */
export function actorFiguresOf(actor: PlacedActor): ActorFigures {
  const { name, thread, state, readDepth, writeDepth, restarts, threadRestarts = 0 } = actor;
  const readBatch = meanOf(actor.readBatch);
  const writeBatch = meanOf(actor.writeBatch);
  return {
    name,
    thread,
    state,
    readDepth,
    writeDepth,
    readBatch,
    writeBatch,
    restarts,
    threadRestarts,
  };
}

/** Returns a histogram's mean to one decimal, or 0 without observations. */
function meanOf({ counts, sum }: HistogramSnapshot): number {
  const total = counts.reduce((all, count) => all + count, 0);
  return total === 0 ? 0 : Math.round((10 * sum) / total) / 10;
}

/** The part of the status that operators compare across replicas. */
export function replicaStatusOf(
  status: StatusDocument,
  { ready, reasons }: Readiness,
): ReplicaStatus {
  const actors = status.actors.map((facts) => ({ name: facts.name, facts }));
  const { digest, issues = [] } = policyFacts(actors) ?? {};
  const { lagRecords, stopped, verification } = auditFacts(actors) ?? {};
  const [, high = '0', low = ''] = ID_TIME.exec(status.replica) ?? [];
  return {
    id: status.replica,
    ...(HOST === '' ? {} : { host: HOST }),
    version: status.version,
    backend: status.backend,
    ready,
    reasons: [...reasons],
    startedAtMs: Number.parseInt(high + low, 16),
    leases: (status.leases ?? []).filter(({ isLeader }) => isLeader).map(({ lease }) => lease),
    policy: { ...(digest ? { digest } : {}), issues: issues.slice(0, ISSUES_MAX) },
    ...(typeof lagRecords === 'number' ? { auditBacklog: lagRecords } : {}),
    ...(stopped ? { auditError: stopped } : {}),
    ...(verification ? { auditVerification: verification } : {}),
    ...(status.databaseLoginError ? { databaseLoginError: status.databaseLoginError } : {}),
    ...(status.databaseDnsError ? { databaseDnsError: status.databaseDnsError } : {}),
    ...(status.rejectedFiles && { rejectedFiles: status.rejectedFiles.slice(0, ISSUES_MAX) }),
    ...(status.provisions && { provisions: status.provisions }),
    // The conversion drops each actor's own facts.
    actors: status.actors.map(bodyOf(actorFigures)),
  };
}

/** Writes the status when it changes, and renews it before it expires. */
export class StatusPublisher {
  private last: { readonly status: ReplicaStatus; readonly atMs: number } | undefined;
  private writing: Promise<void> | undefined;
  private isWithdrawn = false;
  private readonly policies = new RecentPolicies();

  constructor(
    private readonly write: (publish: PublishStatus) => Promise<unknown>,
    private readonly clock: Clock,
  ) {}

  update(current: ReplicaStatus): void {
    const { last } = this;
    const atMs = this.clock.monotonicMs();
    const recentPolicies = this.policies.note(current.policy.digest, atMs);
    const status = { ...current, ...(recentPolicies && { recentPolicies }) };
    if (this.isWithdrawn || this.writing !== undefined) return;
    // A replica that is still starting is not a problem to report.
    if (last === undefined && !status.ready && this.clock.wallMs() - status.startedAtMs < RENEW_MS)
      return;
    if (last && atMs - last.atMs < RENEW_MS && comparisonKey(last.status) === comparisonKey(status))
      return;
    this.last = { status, atMs };
    this.writing = this.send({ status, ttlMs: TTL_MS }).finally(() => {
      this.writing = undefined;
    });
  }

  /**
   * Removes the published status at shutdown, so that a rolling restart is not reported as a
   * failure. After a fatal error, the replica is listed as vanished instead.
   */
  async withdraw(hasCrashed = false): Promise<void> {
    if (this.isWithdrawn) return;
    this.isWithdrawn = true;
    await this.writing;
    if (this.last !== undefined)
      await this.send({ status: this.last.status, ttlMs: 0, hasCrashed });
  }

  /**
   * Writes the status, and ignores a failure. Readiness already reports a storage failure, and the
   * next renewal tries again.
   */
  private async send(publish: PublishStatus): Promise<void> {
    await this.write(publish).catch(() => undefined);
  }
}

/**
 * Returns the part of a status whose change is published immediately. The backlog and the actors'
 * figures change constantly, so only renewals publish them.
 */
function comparisonKey(status: ReplicaStatus): string {
  return JSON.stringify({ ...status, auditBacklog: 0, actors: [] });
}
