/**
 * Applies a release to a model call. A release splits the calls for one model name between a
 * current and a candidate model, in an experiment or a rollout. `ReleaseCall` chooses the caller's
 * variant, and reports the errors, latency and cost that the caller experienced.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Caller, Releases, Variant } from '#client/gateway.js';
import type { Clock } from '#runtime/time/clock.js';
import type { Model } from '../../config/config.js';
import { Rejection } from '../../errors.js';
import { clientSession } from '../../http/client-session.js';
import { type Endpoint, isAuxiliary } from '../endpoints.js';
import type { RelayResult } from '../response/relay-contract.js';

/** A client that disconnects sooner is taken to have canceled, which is not the model's fault. */
const ABANDONED_MS = 2_000;
/** The gateway's errors with these statuses are the provider's fault. All others are its own. */
const PROVIDER_FAULTS: ReadonlySet<number> = new Set([502, 504]);

interface ReleaseHost {
  readonly releases: Releases | undefined;
  readonly clock: Clock;
}

interface Exchange {
  readonly endpoint: Endpoint;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly startMs: number;
}

type OnText = (text: string) => void;

/** One call to a model that has a `release`. At most one outcome is reported. */
export class ReleaseCall {
  /** The variant whose outcome counts. Undefined before it is chosen, and once it is reported. */
  private variant: Variant | undefined;
  private hasResponded = false;
  private leftAtMs: number | undefined;

  constructor(
    private readonly host: ReleaseHost,
    private readonly call: Exchange,
    private readonly caller: Caller,
  ) {}

  /**
   * Returns the model to call, or undefined for the requested one. `resolve` throws a `Rejection`
   * for a model that this gateway lacks.
   */
  choose(
    release: string,
    resolve: (name: string) => Model,
    isAllowed: (model: Model) => boolean,
  ): Model | undefined {
    const find = (name: string): Model | undefined => {
      try {
        const model = resolve(name);
        return model.price === undefined || !isAllowed(model) ? undefined : model;
      } catch (error) {
        if (error instanceof Rejection) return undefined;
        throw error;
      }
    };
    const unit = unitOf(this.call.request, this.caller);
    const variant = this.host.releases?.variant(release, unit, (name) => find(name) !== undefined);
    // Counting tokens and searching succeed even if the model cannot generate anything.
    if (!isAuxiliary(this.call.endpoint)) this.variant = variant;
    return variant && find(variant.value);
  }

  /**
   * Watches for a client that leaves. Call it when forwarding begins. Returns the relay's `onText`.
   */
  watch(next: OnText | undefined): OnText {
    const { clock } = this.host;
    const sentAtMs = clock.monotonicMs();
    this.call.response.once('close', () => {
      this.leftAtMs = clock.monotonicMs();
      if (this.hasResponded || this.call.response.writableEnded) return;
      // Reported now, without a cost: the provider may stay silent for many more minutes.
      if (this.leftAtMs - sentAtMs >= ABANDONED_MS) this.report(1, 0);
    });
    return (text) => {
      // Headers and keep-alive comments do not count as a response.
      if (this.leftAtMs === undefined) this.hasResponded ||= text.includes('data:');
      next?.(text);
    };
  }

  /**
   * Reports the outcome. A call that never reached the provider has no `result`, and is not
   * counted.
   */
  end(result: RelayResult | undefined, microusd: number): void {
    if (result === undefined) return;
    const { rejection, hasFailed, isClientGone } = result;
    if (isClientGone) {
      if (this.hasResponded) this.report(hasFailed ? 1 : 0, microusd);
    } else if (rejection === undefined) this.report(hasFailed ? 1 : 0, microusd);
    else if (PROVIDER_FAULTS.has(rejection.status)) this.report(1, microusd);
    this.variant = undefined;
  }

  private report(errors: number, cost: number): void {
    const { releases, clock } = this.host;
    const { user, workload, agent, device } = this.caller;
    const latency = (this.leftAtMs ?? clock.monotonicMs()) - this.call.startMs;
    releases?.record(this.variant, { errors, latency, cost }, user ?? workload ?? agent ?? device);
    this.variant = undefined;
  }
}

/**
 * Returns the unit of assignment: the ID whose hash selects the variant, so that all its calls get
 * the same one. It is never a token's ID, which changes with each renewal.
 */
function unitOf(request: IncomingMessage, { device, user, workload, agent }: Caller): string {
  const given = request.headers['x-halo-unit'] as string | undefined;
  // Node decodes header bytes as Latin-1, but units are hashed as UTF-8.
  if (given) return Buffer.from(given, 'latin1').toString();
  return clientSession(request) ?? device ?? user ?? workload ?? agent ?? '';
}
