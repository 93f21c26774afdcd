/**
 * The SDK's client for releases. A release names a value, such as a model, that an experiment or a
 * rollout (a run) can replace with a candidate. Each unit, such as a session, is assigned to one
 * arm: the current value or the candidate.
 *
 * The client polls the configuration, assigns units locally, and reports their outcomes in the
 * background. See docs/integrations/rollouts.md for an example.
 */

import { type Random, systemRandom, uuidV7 } from '../../runtime/random.js';
import { type Clock, repeat, systemClock, type Timer } from '../../runtime/time/clock.js';
import { keepProcessAlive } from '../../runtime/time/keep-alive.js';
import { operation } from '../api/operations.js';
import type { ServerAccess } from '../transport/server-access.js';
import { ServerCalls } from '../transport/server-calls.js';
import { assign, type ReleaseConfig, type Variant } from './assignment.js';
import { OutcomeReports } from './outcome-reports.js';

const POLL_MS = 5_000;
const REPORT_MS = 60_000;
const RETRY_MS = 500;
const CALL_TIMEOUT_MS = 5_000;

export interface ReleasesOptions extends ServerAccess {
  /** From `followKillList`. A rollback then applies as soon as its kill arrives. */
  readonly killList: { find(kind: string, id: string): unknown };
  /** How often the configuration is fetched, in ms. Default: 5,000. */
  readonly pollMs?: number;
  /** How often outcomes are reported, in ms. Default: 60,000. */
  readonly reportMs?: number;
  /** Receives each problem when it first occurs. Exceptions that it throws are not caught. */
  readonly onProblem?: (message: string) => void;
}

/** A local copy of the releases. Only `ready`, `flush` and `close` wait for a server. */
export interface Releases {
  /** Resolves once the first configuration has arrived. Rejects if the client is closed first. */
  ready(): Promise<void>;
  /**
   * The value for a unit, such as a session or task ID. Uses the last configuration during an
   * outage. Undefined for an unknown release, and before the first configuration. Without a unit,
   * returns the stable value, which is not counted. So does a gateway whose `canServe` rejects one
   * of the values being compared.
   */
  variant(
    release: string,
    unit: string,
    canServe?: (value: string) => boolean,
  ): Variant | undefined;
  /**
   * Counts one request. `outcome` needs a number for each metric of the release. With `user` and
   * `errors`, a candidate that fails for most of its users is rolled back early.
   */
  record(
    variant: Variant | undefined,
    outcome: Readonly<Record<string, number>>,
    user?: string,
  ): void;
  /** Reports now. Resolves with whether the server has all outcomes. */
  flush(): Promise<boolean>;
  /** Flushes and closes. Idempotent. */
  close(): Promise<boolean>;
}

/**
 * Creates a releases client. The server does not have to be reachable. Throws a `TypeError` for an
 * invalid URL. Keeps the process alive only while `ready` is awaited.
 */
export function openReleases(options: ReleasesOptions): Releases {
  return new ReleasesClient(options, systemClock, systemRandom);
}

class ReleasesClient implements Releases {
  private readonly calls: ServerCalls;
  private readonly reports: OutcomeReports;
  private readonly reporting: Timer;
  private readonly stop = new AbortController();
  private readonly waiting: ((isReady: boolean) => void)[] = [];
  /** Problems that were passed to `onProblem` and may still persist, by their source. */
  private readonly problems = new Map<string, string>();
  private configs: ReadonlyMap<string, ReleaseConfig> | undefined;
  private entityTag: string | undefined;
  private polling: Timer | undefined;

  constructor(
    private readonly options: ReleasesOptions,
    private readonly clock: Clock,
    random: Random,
  ) {
    const { pollMs = POLL_MS, reportMs = REPORT_MS, killList } = options;
    if (typeof killList?.find !== 'function')
      throw new TypeError('killList must be the result of followKillList');
    if (![pollMs, reportMs].every((ms) => ms >= 1 && ms < 2 ** 31)) {
      throw new TypeError('pollMs and reportMs must be positive numbers of milliseconds');
    }
    this.calls = new ServerCalls(options, clock);
    const newInstance = (): string => uuidV7(random, clock.wallMs());
    this.reports = new OutcomeReports(this.calls, newInstance, (why) =>
      this.setProblem('reports', why),
    );
    this.reporting = repeat(clock, reportMs, () => void this.flush());
    void this.poll();
  }

  async ready(): Promise<void> {
    if (this.configs !== undefined) return;
    const allowExit = keepProcessAlive();
    const isReady =
      !this.stop.signal.aborted && (await new Promise((resolve) => this.waiting.push(resolve)));
    allowExit();
    if (!isReady) throw new Error('The releases client was closed.');
  }

  variant(
    release: string,
    unit: string,
    canServe?: (value: string) => boolean,
  ): Variant | undefined {
    const config = this.configs?.get(release);
    if (config === undefined) return undefined;
    // JavaScript callers pass numeric IDs. Hashing a missing one would put all requests in one arm.
    const id = ['string', 'number', 'bigint'].includes(typeof unit) ? String(unit) : '';
    if (id === '') {
      this.setProblem(
        `unit ${release}`,
        `requests without a unit get the stable value of ${release}`,
      );
      return { release, value: config.current, reason: 'stable' };
    }
    const { kind, run } = config;
    const isKilled =
      kind !== undefined &&
      run !== undefined &&
      this.options.killList.find(kind, run) !== undefined;
    const variant = assign(config, id, isKilled);
    if (canServe === undefined) return variant;
    // Neither arm counts unless both can be served, or the sample ratio would be off.
    const needed = variant.run
      ? [config.candidate ?? config.current, config.current]
      : [variant.value];
    const lacking = needed.find((value) => !canServe(value));
    if (lacking === undefined) return variant;
    if (run !== undefined) this.reports.observer(run).addGap({ kind: 'value', name: lacking });
    this.setProblem(
      `value ${release} ${lacking}`,
      `${lacking} of ${release} cannot be served here`,
    );
    return { release, value: config.current, reason: 'stable' };
  }

  record(
    variant: Variant | undefined,
    outcome: Readonly<Record<string, number>>,
    user?: string,
  ): void {
    if (variant === undefined) return;
    const { release, run, arm, reporter } = variant;
    const config = this.configs?.get(release);
    if (run === undefined || arm === undefined || reporter === undefined || config?.run !== run)
      return;
    const { metrics = [] } = config;
    const observer = this.reports.observer(run);
    const { errors = Number.NaN } = outcome;
    if (user && Number.isFinite(errors)) observer.add(arm, user, errors > 0);
    const missing = metrics.filter((name) => !Number.isFinite(outcome[name]));
    // Counting a missing metric as zero would make any candidate look acceptable.
    if (missing.length === 0) {
      this.reports.add({ run, reporter, arm }, metrics, outcome);
      return;
    }
    for (const name of missing) observer.addGap({ kind: 'metric', name });
    this.setProblem(
      `release ${release}`,
      `outcomes of ${release} are not counted without a number for ${missing[0]}`,
    );
  }

  flush(): Promise<boolean> {
    return this.reports.flush();
  }

  close(): Promise<boolean> {
    this.stop.abort();
    this.polling?.cancel();
    this.reporting.cancel();
    for (const resolve of this.waiting.splice(0)) resolve(false);
    return this.flush();
  }

  private async poll(): Promise<void> {
    const { entityTag, stop } = this;
    const result = await this.calls.call(operation('GET /api/v1/releases'), {
      withinMs: CALL_TIMEOUT_MS,
      signal: stop.signal,
      headers: entityTag === undefined ? {} : { 'if-none-match': entityTag },
      isValidBody: ({ items }) => Array.isArray(items),
    });
    if (stop.signal.aborted) return;
    if (result.isOk) {
      const items = result.body.items as readonly ReleaseConfig[];
      this.configs = new Map(items.map((config) => [config.id, config]));
      this.entityTag = result.headers?.etag;
      this.reports.keepOnly(new Set(items.flatMap(({ run }) => run ?? [])));
      for (const resolve of this.waiting.splice(0)) resolve(true);
    }
    const { pollMs = POLL_MS } = this.options;
    // Retry the first fetch quickly, but only in an outage: a rejected token gets rate limited.
    const isSoon = this.configs === undefined && result.isAway;
    this.polling = this.clock.schedule(
      () => void this.poll(),
      isSoon ? Math.min(pollMs, RETRY_MS) : pollMs,
    );
    if (result.isOk || result.status === 304) this.setProblem('configuration', undefined);
    else {
      const why = result.isAway ? result.reason : `the server returned ${result.body.code}`;
      this.setProblem('configuration', `the releases cannot be fetched: ${why}`);
    }
  }

  private setProblem(source: string, problem: string | undefined): void {
    if (problem === this.problems.get(source)) return;
    if (problem === undefined) {
      this.problems.delete(source);
      return;
    }
    this.problems.set(source, problem);
    this.options.onProblem?.(problem);
  }
}
