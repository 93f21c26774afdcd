/**
 * Implements `onOutage.codingAgents: auto`. In observe mode, the policy records what coding agents'
 * tools do without blocking them, and can let them run during an outage. Their model calls must
 * then continue too.
 *
 * The gateway polls the server for the mode, and caches which caller was allowed which model.
 * During an outage in observe mode, a coding agent may repeat such a call.
 */

import type { AdmissionRequest, Identified, Intent } from '#client/admissions/admission-types.js';
import { operation } from '#client/api/operations.js';
import type { ServerCalls } from '#client/transport/server-calls.js';
import { isCodingAgent } from '#coding-agents/names.js';
import { type Clock, repeat, type Timer } from '#runtime/time/clock.js';
import { HOUR_MS } from '#runtime/time/units.js';

/**
 * How often the mode is read, and so how soon after a switch to enforce mode an outage fails
 * closed.
 */
const POLL_MS = 2_000;
const CALL_MS_MAX = 3_000;
/** How long an allowed call may be repeated: the lifetime of the starter setup's agent tokens. */
export const REPEATABLE_MS = HOUR_MS;
/**
 * The most cached decisions: a few models for each of several thousand users. The oldest go first.
 */
const DECISIONS_MAX = 20_000;

type Needs = Pick<AdmissionRequest, 'decision' | 'list'>;

export class ObserveMode {
  private isObserving = false;
  private isPolling = false;
  /** When each caller was last admitted for each model. */
  private readonly allowed = new Map<string, number>();
  private readonly closing = new AbortController();
  private readonly polling: Timer;

  constructor(
    private readonly calls: ServerCalls,
    private readonly isEnabled: () => boolean,
    private readonly clock: Clock,
  ) {
    this.polling = repeat(clock, POLL_MS, () => void this.poll());
    void this.poll();
  }

  /** Whether coding agents may continue during an outage, as of the server's last response. */
  get allowsOutage(): boolean {
    return this.isObserving && this.isEnabled();
  }

  /**
   * Caches or evicts the decision of a model call. Call it with each response for a known caller.
   */
  note(identified: Identified, { decision }: Needs, isRepeatable: boolean): void {
    if (decision?.action !== 'model:call' || !this.isEnabled()) return;
    const { allowed } = this;
    const key = keyOf(identified, decision);
    allowed.delete(key);
    if (isRepeatable) allowed.set(key, this.clock.monotonicMs());
    if (allowed.size <= DECISIONS_MAX) return;
    for (const oldest of allowed.keys()) {
      if (allowed.size <= DECISIONS_MAX * 0.9) break;
      allowed.delete(oldest);
    }
  }

  /** Whether a coding agent's call may pass, because its last call to that model did. */
  covers(identified: Identified, { decision, list }: Needs): boolean {
    const { agent } = identified.caller;
    if (!this.allowsOutage || !isCodingAgent(agent) || list !== undefined) return false;
    if (decision === undefined) return true;
    const atMs = this.allowed.get(keyOf(identified, decision)) ?? -Infinity;
    return this.clock.monotonicMs() - atMs < REPEATABLE_MS;
  }

  close(): void {
    this.polling.cancel();
    this.closing.abort();
  }

  private async poll(): Promise<void> {
    if (this.isPolling || !this.isEnabled()) return;
    this.isPolling = true;
    const result = await this.calls.call(operation('GET /api/v1/hooks'), {
      withinMs: CALL_MS_MAX,
      signal: this.closing.signal,
    });
    this.isPolling = false;
    if (result.isAway) return;
    // If the server rejects the request, the gateway fails closed.
    this.isObserving =
      result.isOk && result.body.mode === 'observe' && result.body.onOutage === 'allow';
  }
}

function keyOf({ identity }: Identified, { action, resource }: Intent): string {
  return JSON.stringify([identity, action, resource.id]);
}
