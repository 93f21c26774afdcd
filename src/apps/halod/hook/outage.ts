/**
 * The timeouts of the hook's requests, and the distinction between an outage and a firewall that
 * rejects one call.
 *
 * If the policy allows tool calls during an outage, a full timeout before each would make the
 * coding agent unusable. So after one timeout, hooks use a short timeout for a minute. Each hook is
 * a process of its own, so they share that state through files.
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
/**
 * How long the short timeout applies. Then one call waits in full again, so that a slow link does
 * not stay unchecked.
 */
const SHORT_CALLS_MS = 60_000;
/** Holds the time of the last full timeout. */
const TIMED_OUT_FILE = 'hook-timed-out';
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

/** The hook's requests to the server. */
export class HookRequests {
  private readonly timedOutAtMs: SharedNumber;
  private readonly budget: AttemptBudget;

  constructor(
    private readonly caller: HookCaller,
    state: StateDirectory,
    private readonly host: Host,
  ) {
    this.timedOutAtMs = new SharedNumber(join(state.path, TIMED_OUT_FILE));
    this.budget = new AttemptBudget(ATTEMPTS_BURST, new SharedNumber(join(state.path, DEBT_FILE)));
  }

  /** Sends a request. Only a call that an outage would allow anyway gets the short timeout. */
  async call<T>(
    call: Omit<DeviceRequest<T>, 'credential'>,
    allowsOutage: boolean,
  ): Promise<Partial<T>> {
    const { clock } = this.host;
    const timedOutAtMs = this.timedOutAtMs.value;
    const isRecent = timedOutAtMs > 0 && Math.abs(clock.wallMs() - timedOutAtMs) < SHORT_CALLS_MS;
    const isShort = allowsOutage && isRecent;
    const fullMs = allowsOutage ? CALL_MS_MAX : BLOCKING_CALL_MS_MAX;
    const repeated = { budget: this.budget, mustTryAgain: allowsOutage, ...call };
    const startMs = clock.monotonicMs();
    try {
      const result = await this.caller.call<T>(repeated, isShort ? SHORT_CALL_MS_MAX : fullMs);
      if (timedOutAtMs > 0) this.timedOutAtMs.value = 0;
      return result;
    } catch (error) {
      const isSlow = isOutage(error) && clock.monotonicMs() - startMs >= SLOW_OUTAGE_MS;
      const hasTimedOut = isSlow || isRejected(error, TIMED_OUT);
      if (hasTimedOut && !isShort) this.timedOutAtMs.value = clock.wallMs();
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
