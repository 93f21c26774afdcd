/** Tells an outage from a rejection of one call, and limits how long an outage delays each call. */

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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

/**
 * One attempt of a call that an outage would block. It outlasts the server's own deadline for a
 * write, so that a slow decision, which may have used up an approval, is not requested again.
 */
const BLOCKING_CALL_MS_MAX = 7_000;
/** The only attempt of a call that an outage would allow. */
const CALL_MS_MAX = 5_000;
/** Enough for a server that is back, on most links, so that its kills arrive. */
const SHORT_CALL_MS_MAX = 1_000;
/** Then one call waits in full again, so that a slow link does not stay unchecked. */
const SHORT_CALLS_MS = 60_000;
/** Holds the time of the last full timeout. Concurrent hooks write it without the lock. */
const TIMED_OUT_FILE = 'hook-timed-out';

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
  private readonly file: string;

  constructor(
    private readonly caller: HookCaller,
    state: StateDirectory,
    private readonly host: Host,
  ) {
    this.file = join(state.path, TIMED_OUT_FILE);
  }

  /** Only a call that an outage would allow anyway may be cut short. */
  async call<T extends object>(
    call: Omit<DeviceRequest, 'credential'>,
    allowsOutage: boolean,
  ): Promise<Partial<T>> {
    const timedOutAtMs = this.timedOutAtMs();
    const ageMs = Math.abs(this.host.clock.wallMs() - (timedOutAtMs ?? Number.NaN));
    const isShort = allowsOutage && ageMs < SHORT_CALLS_MS;
    const fullMs = allowsOutage ? CALL_MS_MAX : BLOCKING_CALL_MS_MAX;
    try {
      const result = await this.caller.call<T>(call, isShort ? SHORT_CALL_MS_MAX : fullMs);
      if (timedOutAtMs !== undefined) this.noteTimeout(false);
      return result;
    } catch (error) {
      if (isRejected(error, TIMED_OUT) && !isShort) this.noteTimeout(true);
      throw error;
    }
  }

  /**
   * A firewall can reject a request for its content, with a page or a reset connection. So that is
   * an outage only if a request without content fails too. A timeout needs no such check: a server
   * whose storage stalls can still authenticate a device.
   */
  async isIntercepted(error: unknown): Promise<boolean> {
    if (!(error instanceof CallError) || error.code === TIMED_OUT) return false;
    if (!(error instanceof ForeignResponse) && error.status !== 0) return false;
    try {
      // Never cut short, because its failure can allow the call.
      if (!isDevice(this.caller)) return 'mode' in (await this.call({ path: '/hooks' }, false));
      const probe = await this.call<{ device: { id: string } }>({ path: AUTHENTICATE }, false);
      return probe.device?.id === this.caller.identity.id;
    } catch (failure) {
      if (isOutage(failure)) return false;
      throw failure;
    }
  }

  private timedOutAtMs(): number | undefined {
    try {
      return Number(readFileSync(this.file, 'utf8'));
    } catch {
      return undefined;
    }
  }

  private noteTimeout(hasTimedOut: boolean): void {
    try {
      if (hasTimedOut) writeFileSync(this.file, `${this.host.clock.wallMs()}`, { mode: 0o600 });
      else rmSync(this.file, { force: true });
    } catch {
      // On a full disk, every call waits in full.
    }
  }
}
