/**
 * The lifecycle that the server and `halo-shadow` share. Each opens its storage, metrics listener
 * and threads in `open`; this class reports readiness and shuts everything down in order.
 */
import type { Remote } from 'comlink';
import type { ListenAddress } from '#command-line/options/option-values.js';
import { MetricsListener } from '#http/metrics/exposition.js';
import type { MetricsSnapshot } from '#http/metrics/text-format.js';
import type { Readiness } from '#http/routes/probe-routes.js';
import { CodedError, describe } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import {
  claimPort,
  listenFailure,
  type PortClaim,
  proveFreePort,
} from '#runtime/threads/exclusive-port.js';
import type { Supervisor } from '#runtime/threads/supervisor.js';
import type { FrontThreadControl } from '#runtime/threads/thread-control.js';
import { systemClock as clock, delay } from '#runtime/time/clock.js';
import { withReserve } from '#storage/disk-reserve.js';
import { ReadinessWatch } from './readiness.js';
import { type ReadyFacts, removeReadyFile, writeReadyFile } from './ready-file.js';
import { type RunOptions, type Service, STOP_RESERVE_MS } from './run-service.js';
import type { ServerStorage } from './storage.js';

/** Even with no grace period left, each step gets the time that a healthy thread needs. */
const STEP_WITHIN_MS = 100;

export interface ServiceOptions extends RunOptions {
  readonly listen: ListenAddress;
  readonly metricsListen: ListenAddress;
  readonly readyFile: string | null;
}

export interface DrainableControl extends FrontThreadControl {
  /** Resolves when all requests have completed, or after that time at the latest. */
  drain(withinMs: number): Promise<void>;
}

export interface ReadinessHooks {
  /** Reasons why the program cannot serve, other than storage. */
  problems(): Promise<readonly string[]>;
  /** Passes the result of each check to the HTTP threads. */
  publish(readiness: Readiness, facts: ReadyFacts): Promise<void>;
  /** Called once, when the program first becomes ready, or would be but for a full disk. */
  onReady(facts: ReadyFacts): void;
}

/** For the main thread only. Subclasses set `storage` and `supervisor` as they open them. */
export abstract class ThreadedService<
  Options extends ServiceOptions,
  Control extends DrainableControl,
> implements Service
{
  private readonly failure = Promise.withResolvers<string>();
  readonly fatal = this.failure.promise;
  protected readonly reportFatal = this.failure.resolve;
  protected storage: ServerStorage | undefined;
  protected supervisor: Supervisor<Control> | undefined;
  protected isStartInterrupted = false;
  private metrics: MetricsListener | undefined;
  private portClaim: PortClaim | undefined;
  private readinessWatch: ReadinessWatch | undefined;

  constructor(
    protected readonly options: Options,
    protected readonly log: Log,
  ) {}

  get hasLiveHttpThread(): boolean {
    return this.supervisor?.hasUnterminableThread === true;
  }

  /** Resolves when the program listens; it becomes ready shortly after. Throws `CodedError`. */
  async start(): Promise<void> {
    try {
      await this.open();
    } catch (error) {
      await this.stop().catch(() => undefined);
      throw error;
    } finally {
      this.portClaim?.release();
    }
  }

  interruptStart(): void {
    this.isStartInterrupted = true;
  }

  /**
   * Reports unready, stops taking work, finishes requests in flight, then closes the rest. Each
   * step is bounded by the remaining grace period, so one stuck thread cannot block the others.
   */
  async stop(): Promise<void> {
    const { shutdownGraceMs, readyFile } = this.options;
    const endMs = clock.monotonicMs() + shutdownGraceMs;
    const leftMs = (): number => Math.max(0, endMs - clock.monotonicMs() - STOP_RESERVE_MS);
    const stepMs = (): number => Math.max(STEP_WITHIN_MS, leftMs());
    const within = (step: Promise<unknown> | undefined): Promise<unknown> =>
      Promise.race([step, delay(clock, stepMs())]);
    await within(this.readinessWatch?.drain());
    for (const step of this.stepsBeforeDrain()) await within(step());
    if (readyFile !== null) await within(removeReadyFile(readyFile));
    const drain = async (front: Remote<Control>): Promise<void> =>
      (front as Remote<DrainableControl>).drain(leftMs());
    await within(this.supervisor?.eachFront(drain, stepMs()));
    await within(this.supervisor?.drained());
    this.readinessWatch?.stop();
    this.closeWatchers();
    await Promise.race([this.closeResources(), delay(clock, STOP_RESERVE_MS + leftMs())]);
  }

  /** Opens everything. If it throws, whatever it opened so far is closed. */
  protected abstract open(): Promise<void>;

  protected abstract closeWatchers(): void;

  /** Shutdown steps that run, in order, before requests in flight are drained. */
  protected stepsBeforeDrain(): ReadonlyArray<() => Promise<unknown> | undefined> {
    return [];
  }

  /**
   * Returns the listener's URL; throws `CodedError`. Call it before choosing the main port: that
   * port is released until the HTTP threads bind it, and with port 0 both could get the same one.
   */
  protected async openMetrics(measure: () => Promise<MetricsSnapshot>): Promise<string> {
    const { listen, metricsListen } = this.options;
    try {
      this.metrics = await MetricsListener.open(metricsListen, measure, this.log);
      return this.metrics.url;
    } catch (cause) {
      const rejected = listenFailure('serve metrics', metricsListen, cause);
      // Next to another server both ports are taken; naming both saves a second failed start.
      const message = await proveFreePort(listen.host, listen.port).then(
        () => rejected.message,
        (other: Error) => `${other.message} ${rejected.message}`,
      );
      throw new CodedError(rejected.code, message, { cause });
    }
  }

  /** Returns the main port. Until `open` has ended, a second start with this address fails. */
  protected async choosePort(): Promise<number> {
    const { host, port } = this.options.listen;
    this.portClaim = await claimPort(host, port);
    return this.portClaim.port;
  }

  /** Starts the periodic readiness check, and writes the ready file after its first success. */
  protected watchReadiness(facts: ReadyFacts, hooks: ReadinessHooks): void {
    let isAnnounced = false;
    const onCheck = async (readiness: Readiness): Promise<void> => {
      await hooks.publish(readiness, facts);
      // A server on a full disk is not ready, but operators must find it to send it a kill.
      const isOnlyFull = readiness.condition === 'disk_full' && readiness.reasons.length === 1;
      if (isAnnounced || !(readiness.ready || isOnlyFull)) return;
      isAnnounced = true;
      this.log.info({ ...facts }, readiness.ready ? 'Ready.' : 'Started on a full disk.');
      await this.announce(facts);
      hooks.onReady(facts);
    };
    const probe = async (): Promise<void> => this.storage?.probe();
    const sources = { log: this.log, url: facts.url, probe, problems: hooks.problems, onCheck };
    this.readinessWatch = new ReadinessWatch(sources, clock);
    this.readinessWatch.start();
  }

  private async announce(facts: ReadyFacts): Promise<void> {
    const { readyFile } = this.options;
    if (readyFile === null) return;
    const write = (): Promise<void> => writeReadyFile(readyFile, facts);
    await withReserve(this.storage, { path: readyFile }, write).catch((error: unknown) => {
      this.log.warn({ readyFile, error: describe(error) }, 'Failed to write the ready file.');
    });
  }

  private async closeResources(): Promise<void> {
    await this.supervisor?.stop();
    await this.storage?.close();
    await this.metrics?.close();
  }
}
