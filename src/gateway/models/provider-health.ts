/** Which providers are failing for which models. One that fails is paused, and then probed once. */
import { BoundedCache } from '../../runtime/collections/bounded-cache.js';
import { backoffMs } from '../../runtime/time/backoff.js';
import type { Clock } from '../../runtime/time/clock.js';
import type { Model } from '../config/config.js';

const PAUSE = { backoffMinMs: 2_000, backoffMaxMs: 60_000 };
const RETRY_AFTER_MAX_MS = 300_000;
/** A probe without a result by then, such as one whose client left, is replaced by another. */
const PROBE_MS = 30_000;
/** A provider and model are no longer reported as failing this long after their pause has ended. */
const REPORTED_MS = 120_000;
/** With a model pattern such as `claude-*`, clients can send any number of names. */
const PAIRS_MAX = 1_000;

export interface ProviderFailure {
  /** A gateway error code, a status such as `529`, `error_event` or `context_unknown`. */
  readonly cause: string;
  readonly retryAfterMs?: number | undefined;
}

export interface FailingProvider {
  readonly provider: string;
  readonly model: string;
  readonly cause: string;
}

interface Pause extends FailingProvider {
  readonly failures: number;
  readonly sinceMs: number;
  untilMs: number;
}

export class ProviderHealth {
  private readonly pauses = new BoundedCache<string, Pause>(PAIRS_MAX);

  constructor(private readonly clock: Clock) {}

  /** Zero if the provider can be tried now. */
  pausedForMs(model: Model): number {
    const pause = this.pauseOf(model);
    return pause === undefined ? 0 : Math.max(0, pause.untilMs - this.clock.monotonicMs());
  }

  /** Returns the attempt's start. After a pause, this attempt is the only probe. */
  begin(model: Model): number {
    const nowMs = this.clock.monotonicMs();
    const pause = this.pauseOf(model);
    if (pause !== undefined && pause.untilMs <= nowMs) pause.untilMs = nowMs + PROBE_MS;
    return nowMs;
  }

  /** Ends the pause, unless the attempt began before the failure that caused it. */
  succeeded(model: Model, startMs: number): void {
    if (startMs >= (this.pauseOf(model)?.sinceMs ?? Infinity)) this.pauses.delete(keyOf(model));
  }

  failed(model: Model, startMs: number, { cause, retryAfterMs }: ProviderFailure): void {
    const last = this.pauseOf(model);
    if (last !== undefined && startMs < last.sinceMs && retryAfterMs === undefined) return;
    const failures = (last?.failures ?? 0) + 1;
    const sinceMs = this.clock.monotonicMs();
    const forMs = Math.min(retryAfterMs ?? backoffMs(failures, PAUSE), RETRY_AFTER_MAX_MS);
    const names = { provider: model.provider.name, model: model.name };
    this.pauses.set(keyOf(model), { ...names, cause, failures, sinceMs, untilMs: sinceMs + forMs });
  }

  failing(): FailingProvider[] {
    const nowMs = this.clock.monotonicMs();
    return [...this.pauses.values()]
      .filter(({ untilMs }) => nowMs < untilMs + REPORTED_MS)
      .map(({ provider, model, cause }) => ({ provider, model, cause }));
  }

  private pauseOf(model: Model): Pause | undefined {
    return this.pauses.size === 0 ? undefined : this.pauses.get(keyOf(model));
  }
}

function keyOf({ provider, name }: Model): string {
  return `${provider.name}\n${name}`;
}
