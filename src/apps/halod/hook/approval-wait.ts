/**
 * Holds a tool call that needs approval. The hook polls the request until an approver settles it,
 * and then sends the call again for its final decision. The wait ends early at the hook's deadline,
 * or if the coding agent cancels the call, which withdraws the request.
 */

import { CANCELED, type HookResult } from '#actors/decisions/hooks/responses.js';
import { operation } from '#client/api/operations.js';
import type { CodingAgent } from '#coding-agents/names.js';
import type { TurnState } from '#coding-agents/parts/hook.js';
import { HOOK_PARTS } from '#coding-agents/registry/hook.js';
import { parseObject } from '#runtime/json.js';
import type { Host } from '../host.js';
import { isOutage } from '../server-client.js';
import type { StateDirectory } from '../state.js';
import type { HookCaller } from './hook-caller.js';
import { withdraw, withdrawOnExit } from './withdrawal.js';

/**
 * The server holds each poll for this long, unless an approver decides sooner. After a second, a
 * retried request would be sent yet again, and its authentication would be stale.
 */
const POLL_MS = 750;
const POLL_CALL_MS_MAX = 5_000;

type Result = HookResult;
/**
 * How a wait ended. With `late`, the request stays pending, so that an identical call can use it.
 */
type WaitOutcome = 'settled' | 'late' | 'canceled';

export interface WaitingCall {
  readonly client: CodingAgent;
  /** The client's event, as text. */
  readonly event: string;
  readonly stop: AbortSignal;
  /** When the wait ends, on the monotonic clock. */
  readonly deadlineMs: number;
}

/** The wait of one tool call. `run` is the entry point, and `caller` reaches the server. */
export class ApprovalWait {
  /** Reads the state of the agent's turn, which is its work on the current prompt. */
  private readonly turnState: () => TurnState;

  constructor(
    private readonly call: WaitingCall,
    private readonly caller: HookCaller,
    private readonly state: StateDirectory,
    private readonly host: Host,
  ) {
    const event = parseObject(call.event.trim()) ?? {};
    this.turnState = () => HOOK_PARTS[call.client].turnStateOf?.(event) ?? 'running';
  }

  /**
   * Waits for the final result. `decide` repeats the call once its approval is settled, which can
   * open another approval.
   */
  async run(first: Result, decide: () => Promise<Result>): Promise<Result> {
    let result = first;
    while (result.decision === 'needs_approval') {
      const outcome = await this.waitFor(result.approval ?? '');
      if (outcome === 'canceled') return CANCELED;
      if (outcome === 'late') return result;
      result = await decide();
    }
    return this.interruption() === undefined ? result : CANCELED;
  }

  /**
   * Waits for one approval request, and withdraws it if the call is canceled. `cleanup` is a
   * detached process that withdraws the request if this hook is killed, or if its own attempt
   * fails.
   */
  private async waitFor(ref: string): Promise<WaitOutcome> {
    const cleanup = withdrawOnExit(ref, this.caller, this.state, this.host);
    const outcome = await this.poll(ref).catch((error: unknown) => {
      cleanup.cancel();
      throw error;
    });
    if (outcome !== 'canceled' || (await withdraw(ref, this.caller))) cleanup.cancel();
    else cleanup.startNow();
    return outcome;
  }

  /** Polls until the request is settled or the wait ends. Polling leaves no audit records. */
  private async poll(ref: string): Promise<WaitOutcome> {
    let isSettled = false;
    for (;;) {
      const interruption = this.interruption();
      if (interruption !== undefined) return interruption;
      if (isSettled) return 'settled';
      if (this.host.clock.monotonicMs() >= this.call.deadlineMs) return 'late';
      isSettled = await this.isSettledSoon(ref);
    }
  }

  /** Returns `canceled` if the call was aborted, and `late` if the agent's turn has completed. */
  private interruption(): WaitOutcome | undefined {
    const turnState = this.turnState();
    if (this.call.stop.aborted || turnState === 'aborted' || this.host.isCallerGone())
      return 'canceled';
    return turnState === 'completed' ? 'late' : undefined;
  }

  /**
   * Polls once. If the response comes early without an answer, the rest of `POLL_MS` is slept. A
   * signal resolves it at once, because the client kills the hook soon after.
   */
  private isSettledSoon(ref: string): Promise<boolean> {
    const { stop } = this.call;
    const { clock } = this.host;
    const endMs = clock.monotonicMs() + POLL_MS;
    let timer: { cancel(): void } | undefined;
    const { promise, resolve, reject } = Promise.withResolvers<boolean>();
    const giveUp = (): void => resolve(false);
    stop.addEventListener('abort', giveUp);
    this.isSettled(ref).then((isSettled) => {
      if (isSettled || stop.aborted) resolve(isSettled);
      else timer = clock.schedule(giveUp, Math.max(0, endMs - clock.monotonicMs()));
    }, reject);
    return promise.finally(() => {
      timer?.cancel();
      stop.removeEventListener('abort', giveUp);
    });
  }

  private async isSettled(ref: string): Promise<boolean> {
    const input = { path: { ref }, query: { waitMs: POLL_MS } };
    try {
      const found = await this.caller.call(
        operation('GET /api/v1/decisions/{ref}', input),
        POLL_CALL_MS_MAX,
      );
      return found.approval?.status !== 'pending';
    } catch (error) {
      if (isOutage(error)) return false;
      throw error;
    }
  }
}
