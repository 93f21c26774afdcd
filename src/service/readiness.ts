/**
 * Determines whether this replica should receive traffic. Polls storage, threads and actors twice a
 * second and pushes the result to the HTTP threads, which serve `/readyz` on their own.
 */

import type { Readiness } from '../http/routes/probe-routes.js';
import { toFailure } from '../runtime/failure.js';
import { FaultSeries } from '../runtime/log/fault-series.js';
import type { Log } from '../runtime/log/log.js';
import type { Clock } from '../runtime/time/clock.js';

/** What readiness is made of, and who is told. */
export interface ReadinessSources {
  /** Proves that the store can be written, within its own bound of 2 s. */
  readonly probe: () => Promise<void>;
  /** What else is wrong, as short phrases; empty when nothing is. */
  readonly problems: () => Promise<readonly string[]>;
  readonly log: Log;
  /** Where it listens, for whoever reads why nothing answers there. */
  readonly url: string;
  /** Told after every look, whether or not anything changed. */
  readonly onLook: (readiness: Readiness) => Promise<void>;
}

/** With the probe's own 2 s, a store that cannot be written is said within 3 s. */
const LOOK_PERIOD_MS = 500;
/** A replica that starts is looked at more often, so that it serves as soon as it can. */
const STARTING_PERIOD_MS = 25;
/** A start that takes longer says why. */
const START_MAX_MS = 5_000;

/**
 * Looks again and again from `start` to `stop`. Not ready before the store was written once, and
 * never again after `drain`.
 */
export class ReadinessWatch {
  private storeProblem: string | undefined = 'the first storage write check has not completed';
  private draining = false;
  private stopped = false;
  private seenReady = false;
  private sinceMs = 0;
  /** One telling after another: an older look must not overtake a newer one. */
  private telling: Promise<void> = Promise.resolve();

  private readonly faults: FaultSeries;

  constructor(
    private readonly sources: ReadinessSources,
    private readonly clock: Clock,
  ) {
    this.faults = new FaultSeries(sources.log, clock, { url: sources.url });
  }

  start(): void {
    this.sinceMs = this.clock.monotonicMs();
    this.repeat(() => this.probe());
    this.repeat(() => this.tell());
  }

  /** From now on never ready again. Resolves when everyone was told. */
  async drain(): Promise<void> {
    this.draining = true;
    await this.tell();
  }

  stop(): void {
    this.stopped = true;
  }

  private repeat(work: () => Promise<void>): void {
    if (this.stopped) return;
    void work().finally(() => {
      const pauseMs = this.seenReady ? LOOK_PERIOD_MS : STARTING_PERIOD_MS;
      this.clock.schedule(() => this.repeat(work), pauseMs);
    });
  }

  private async probe(): Promise<void> {
    const before = this.storeProblem;
    this.storeProblem = await this.sources.probe().then(
      () => undefined,
      (error: unknown) => `storage is not writable: ${toFailure(error).detail ?? 'a fault'}`,
    );
    if (this.storeProblem !== before) await this.tell();
  }

  private tell(): Promise<void> {
    this.telling = this.telling.then(() => this.tellOnce()).catch(() => undefined);
    return this.telling;
  }

  private async tellOnce(): Promise<void> {
    const reasons = this.draining ? ['the server is shutting down'] : await this.reasons();
    const readiness = { ready: reasons.length === 0, reasons };
    const isStarting = !this.seenReady && this.clock.monotonicMs() - this.sinceMs < START_MAX_MS;
    if (!isStarting && !this.draining) this.note(readiness);
    this.seenReady ||= readiness.ready;
    await this.sources.onLook(readiness);
  }

  private note({ ready, reasons }: Readiness): void {
    if (ready) this.faults.succeeded();
    else this.faults.failed({ reasons }, 'Not ready.');
  }

  private async reasons(): Promise<string[]> {
    const problems = await this.sources.problems();
    return [...(this.storeProblem === undefined ? [] : [this.storeProblem]), ...problems];
  }
}
