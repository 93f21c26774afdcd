/**
 * The timeouts of the hook's requests, and the distinction between an outage and a firewall that
 * rejects one call.
 *
 * If the policy allows tool calls during an outage, a full timeout before each would make the
 * coding agent unusable. So hooks use a short timeout while the server is known to be hung
 * (`timeouts.ts`).
 */

import { join } from 'node:path';
import { operation } from '#client/api/operations.js';
import { AttemptBudget } from '#client/repeats/attempt-budget.js';
import { ATTEMPTS_BURST } from '#client/repeats/repeat-request.js';
import { AUTHENTICATE } from '../device.js';
import type { Host } from '../host.js';
import {
  CallError,
  type DeviceRequest,
  ForeignResponse,
  isOutage,
  isRejected,
  TIMED_OUT,
} from '../server-client.js';
import type { StateDirectory } from '../state.js';
import { type HookCaller, isDevice } from './hook-caller.js';
import { SharedNumber } from './shared-number.js';
import { Timeouts } from './timeouts.js';

/**
 * The timeout of a call that an outage would block. It outlasts the server's own deadline for a
 * write, so that the server's error arrives first.
 */
const BLOCKING_CALL_MS_MAX = 7_000;
/** The timeout of a call that an outage would allow, including all its attempts. */
const CALL_MS_MAX = 5_000;
/** An outage that takes this long to show, such as with two slow errors, counts as a timeout. */
const SLOW_OUTAGE_MS = 3_000;
/** The short timeout. On most links, it still lets the kills of a recovered server arrive. */
const SHORT_CALL_MS_MAX = 1_000;
/** Holds how much of the retry budget is used, so that all hooks share one limit on retries. */
const DEBT_FILE = 'hook-extra-attempts';

/** Halos responds, but something on the way rejects this call. That is never an outage. */
export class InterceptedCall extends CallError {
  constructor(failure: CallError) {
    super(failure.message, failure.status, '', failure.retryAfterMs);
  }

  override get isOutage(): boolean {
    return false;
  }
}

type Call<Response> = Omit<DeviceRequest<Response>, 'credential'>;

/** Whether a request that failed after `elapsedMs` has kept its caller waiting for an outage. */
export function isTimeout(error: unknown, elapsedMs: number): boolean {
  return isRejected(error, TIMED_OUT) || (isOutage(error) && elapsedMs >= SLOW_OUTAGE_MS);
}

/** The hook's requests to the server. */
export class HookRequests {
  /** Whether one of these requests has used up the normal timeout. */
  hasTimedOut = false;
  private readonly timeouts: Timeouts;
  private readonly budget: AttemptBudget;

  constructor(
    private readonly caller: HookCaller,
    state: StateDirectory,
    private readonly host: Host,
  ) {
    this.timeouts = new Timeouts(state, host.clock);
    this.budget = new AttemptBudget(ATTEMPTS_BURST, new SharedNumber(join(state.path, DEBT_FILE)));
  }

  /** Sends a request. Only a call that an outage would allow anyway gets the short timeout. */
  call<T>(call: Call<T>, allowsOutage: boolean): Promise<Partial<T>> {
    if (!allowsOutage) return this.send(call, BLOCKING_CALL_MS_MAX);
    return this.send(call, this.timeouts.isServerHung ? SHORT_CALL_MS_MAX : CALL_MS_MAX);
  }

  /** Sends a request with the normal timeout of a call that an outage would allow. */
  callInFull<T>(call: Call<T>): Promise<Partial<T>> {
    return this.send(call, CALL_MS_MAX);
  }

  private async send<T>(call: Call<T>, timeoutMs: number): Promise<Partial<T>> {
    const { timeouts } = this;
    const { clock } = this.host;
    const followsTimeout = timeouts.hasRecent;
    const mustTryAgain = timeoutMs !== BLOCKING_CALL_MS_MAX;
    const repeated = { budget: this.budget, mustTryAgain, ...call };
    const startMs = clock.monotonicMs();
    try {
      const result = await this.caller.call<T>(repeated, timeoutMs);
      if (followsTimeout) timeouts.clear();
      return result;
    } catch (error) {
      if (timeoutMs !== SHORT_CALL_MS_MAX && isTimeout(error, clock.monotonicMs() - startMs)) {
        timeouts.add(followsTimeout);
        this.hasTimedOut = true;
      }
      throw error;
    }
  }

  /**
   * Whether a firewall has rejected the request for its content, with a page or a reset connection.
   * That is the case if a request without content succeeds. A timeout is never checked this way,
   * because a server whose storage stalls can still authenticate a device.
   */
  async isIntercepted(error: unknown): Promise<boolean> {
    if (!(error instanceof CallError) || error.code === TIMED_OUT) return false;
    if (!(error instanceof ForeignResponse) && error.status !== 0) return false;
    try {
      // Never cut short, because its failure can allow the call.
      if (!isDevice(this.caller)) {
        const { mode } = await this.call(operation('GET /api/v1/hooks'), false);
        return mode !== undefined;
      }
      const probe = await this.call(AUTHENTICATE, false);
      return probe.device?.id === this.caller.identity.id;
    } catch (failure) {
      if (isOutage(failure)) return false;
      throw failure;
    }
  }
}
