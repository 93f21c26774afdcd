/**
 * Determines whether this replica should receive traffic. Polls storage, threads and actors twice a
 * second and pushes the result to the HTTP threads, which serve `/readyz` on their own.
 */

import type { Readiness } from '#http/routes/probe-routes.js';
import { type Condition, toFailure } from '#runtime/failure.js';
import { FaultSeries } from '#runtime/log/fault-series.js';
import type { Log } from '#runtime/log/log.js';
import type { Clock } from '#runtime/time/clock.js';

export interface ReadinessSources {
  /** Checks that storage is writable. On PostgreSQL, it times out after 2 s. */
  readonly probe: () => Promise<void>;
  /** Other reasons for not being ready, as short phrases. */
  readonly problems: () => Promise<readonly string[]>;
  readonly log: Log;
  /** The listening address, which is logged with readiness failures. */
  readonly url: string;
  /** Called after every check, even if nothing changed. */
  readonly onCheck: (readiness: Readiness) => Promise<void>;
}

/**
 * The time between checks. With the probe's 2 s timeout, an unwritable database shows within 3 s.
 */
const POLL_PERIOD_MS = 500;
/**
 * When a probe counts as hung. The file backend's has no timeout, and a busy disk can take seconds.
 */
const PROBE_MAX_MS = 10_000;
/** Checks are more frequent during startup, so that the replica serves as soon as it can. */
const STARTING_PERIOD_MS = 25;
/**
 * In a long start, the pause grows to this share of the time so far. Each check involves every
 * thread, and would otherwise take CPU time from the work that the start is waiting for.
 */
const STARTING_PAUSE_SHARE = 0.05;
/** After this long, the reasons for not being ready yet are logged. */
const START_MAX_MS = 5_000;

/**
 * Reports an actor thread that lacks a connection. The probe has its own, so it would miss that.
 */
export function connectionProblems(storeFacts: Readonly<Record<string, number>>): string[] {
  const isMissing = (storeFacts['dbMissingConnections'] ?? 0) > 0;
  return isMissing ? ['a database connection that requests need cannot be opened'] : [];
}

/**
 * Runs two loops from `start` to `stop`. `probe` tests a write to storage. `report` combines the
 * latest result with the other problems, and publishes it. They are separate, so that a probe that
 * hangs is still reported. The replica is not ready before the first successful write, or after
 * `drain`.
 */
export class ReadinessWatch {
  private storeProblem: string | undefined = 'the first storage write check has not completed';
  private condition: Condition | undefined;
  private draining = false;
  private stopped = false;
  private hasBeenReady = false;
  private startedAtMs = 0;
  /** When the running probe began. */
  private probingSinceMs = Infinity;
  /** Serializes reports, so that an older result cannot overtake a newer one. */
  private reporting: Promise<void> = Promise.resolve();

  private readonly faults: FaultSeries;

  constructor(
    private readonly sources: ReadinessSources,
    private readonly clock: Clock,
  ) {
    this.faults = new FaultSeries(sources.log, clock, { url: sources.url });
  }

  start(): void {
    this.startedAtMs = this.clock.monotonicMs();
    this.repeat(
      () => this.probe(),
      () => this.storeProblem === undefined,
    );
    this.repeat(() => this.report());
  }

  /** Reports unready permanently. Resolves once that has been published. */
  async drain(): Promise<void> {
    this.draining = true;
    await this.report();
  }

  stop(): void {
    this.stopped = true;
  }

  private repeat(work: () => Promise<void>, hasSucceeded = () => false): void {
    if (this.stopped) return;
    void work().finally(() => {
      const isSettled = this.hasBeenReady || this.condition === 'disk_full' || hasSucceeded();
      const pauseMs = isSettled ? POLL_PERIOD_MS : this.startingPauseMs();
      this.clock.schedule(() => this.repeat(work, hasSucceeded), pauseMs);
    });
  }

  private startingPauseMs(): number {
    const shareMs = STARTING_PAUSE_SHARE * (this.clock.monotonicMs() - this.startedAtMs);
    return Math.min(Math.max(shareMs, STARTING_PERIOD_MS), POLL_PERIOD_MS);
  }

  private async probe(): Promise<void> {
    const before = this.storeProblem;
    this.probingSinceMs = this.clock.monotonicMs();
    const failure = await this.sources.probe().then(() => undefined, toFailure);
    this.storeProblem = failure && `storage is not writable: ${failure.detail ?? 'a fault'}`;
    this.condition = failure?.condition;
    this.probingSinceMs = Infinity;
    if (this.storeProblem !== before) await this.report();
  }

  private report(): Promise<void> {
    this.reporting = this.reporting.then(() => this.reportOnce()).catch(() => undefined);
    return this.reporting;
  }

  private async reportOnce(): Promise<void> {
    const reasons = this.draining ? ['the server is shutting down'] : await this.reasons();
    const condition = this.draining ? undefined : this.condition;
    const readiness = { ready: reasons.length === 0, reasons, ...(condition && { condition }) };
    const isStarting =
      !this.hasBeenReady && this.clock.monotonicMs() - this.startedAtMs < START_MAX_MS;
    if (!isStarting && !this.draining) this.logReadiness(readiness);
    this.hasBeenReady ||= readiness.ready;
    await this.sources.onCheck(readiness);
  }

  private logReadiness({ ready, reasons }: Readiness): void {
    if (ready) this.faults.succeeded();
    else this.faults.failed({ reasons }, 'Not ready.');
  }

  private async reasons(): Promise<string[]> {
    const problems = await this.sources.problems();
    const isHung = this.clock.monotonicMs() - this.probingSinceMs > PROBE_MAX_MS;
    const hung = `storage is not writable: no response for ${PROBE_MAX_MS / 1000} s`;
    const storeProblem = this.storeProblem ?? (isHung ? hung : undefined);
    return [...(storeProblem === undefined ? [] : [storeProblem]), ...problems];
  }
}
