/**
 * Batches the holds (reservations on budgets) that a gateway requests in one event-loop iteration
 * into one request. If the batch fails for a reason that may concern only one hold, or an older
 * server lacks the batch route, each hold is sent alone.
 */

import { fromJson } from '../../runtime/json.js';
import type { Clock } from '../../runtime/time/clock.js';
import type { ResponseOf } from '../api/operations.js';
import { batchOperation, type SerializedRequest, serializedOperation } from '../api/serialized.js';
import { unknownFieldsOf } from '../api/unknown-fields.js';
import type {
  Accepted,
  CallOptions,
  CallResult,
  Rejected,
  ServerCalls,
  ServerResult,
  Unchecked,
} from '../transport/server-calls.js';

/** The server's limit per batch. */
const HOLDS_MAX = 100;
/** Errors about the batch's body or route. The same hold may succeed when sent alone. */
const BATCH_ERRORS = new Set([400, 404, 413, 422]);
/** How long to stop batching after a 404 from an older server. */
const UNBATCHED_MS = 60_000;

export type HoldResponse = ResponseOf<'POST /api/v1/holds'>;
type BatchResponse = ResponseOf<'POST /api/v1/hold-batches'>;

interface Waiting {
  /**
   * The hold as JSON. It is serialized early, so that an unserializable hold cannot fail the batch.
   */
  readonly hold: string;
  readonly withinMs: number;
  readonly resolve: (outcome: CallResult<HoldResponse>) => void;
}

/** Like `ServerCalls`, never rejects. */
export class HoldRequests {
  private waiting: Waiting[] = [];
  private unbatchedUntilMs = 0;

  constructor(
    readonly calls: ServerCalls,
    private readonly clock: Clock,
  ) {}

  sendBatched(hold: string, withinMs: number): Promise<CallResult<HoldResponse>> {
    return new Promise((resolve) => {
      this.waiting.push({ hold, withinMs, resolve });
      if (this.waiting.length === 1) this.clock.afterTurn(() => this.send());
    });
  }

  sendSingle(hold: string, withinMs: number): Promise<CallResult<HoldResponse>> {
    return this.post(serializedOperation('POST /api/v1/holds', hold), {
      withinMs,
      isValidBody: isHoldResult,
    });
  }

  /**
   * Posts holds. An older replica rejects `unit` or `metered`, so it gets them again without those.
   */
  private async post<Response>(
    request: SerializedRequest<Response>,
    options: NoInfer<CallOptions<Response>>,
  ): Promise<CallResult<Response>> {
    const endMs = this.clock.monotonicMs() + options.withinMs;
    const outcome = await this.calls.attempt(request, options);
    if (outcome.isOk !== false || !isFieldUnknown(outcome)) return outcome;
    const body = JSON.stringify(fromJson(request.body), (key, value: unknown) =>
      key === 'unit' || key === 'metered' ? undefined : value,
    );
    return this.calls.attempt<Response>(
      { ...request, body },
      {
        ...options,
        withinMs: endMs - this.clock.monotonicMs(),
      },
    );
  }

  private send(): void {
    const waiting = this.waiting.splice(0);
    for (let first = 0; first < waiting.length; first += HOLDS_MAX) {
      void this.sendEach(waiting.slice(first, first + HOLDS_MAX));
    }
  }

  private async sendEach(waiting: readonly Waiting[]): Promise<void> {
    const startMs = this.clock.monotonicMs();
    if (waiting.length > 1 && startMs >= this.unbatchedUntilMs) {
      const texts = waiting.map(({ hold }) => hold);
      const request = batchOperation('POST /api/v1/hold-batches', 'holds', texts, {});
      const withinMs = Math.min(...waiting.map((one) => one.withinMs));
      const isBatchResult = ({ holds }: Unchecked<BatchResponse>): boolean =>
        Array.isArray(holds) && holds.length === waiting.length && holds.every(isHoldResult);
      const outcome = await this.post(request, { withinMs, isValidBody: isBatchResult });
      if (outcome.isOk) {
        for (const [index, result] of splitBatchResponse(outcome).entries())
          waiting[index]?.resolve(result);
        return;
      }
      if (appliesToEveryHold(outcome)) {
        for (const { resolve } of waiting) resolve(outcome);
        return;
      }
      if (outcome.status === 404) this.unbatchedUntilMs = startMs + UNBATCHED_MS;
    }
    const spentMs = this.clock.monotonicMs() - startMs;
    for (const { hold, withinMs, resolve } of waiting) {
      void this.sendSingle(hold, withinMs - spentMs).then(resolve);
    }
  }
}

/** Returns false if one hold may have failed the whole batch. The holds are then retried singly. */
function appliesToEveryHold(outcome: CallResult): boolean {
  return outcome.isAway ? outcome.isStoreFull !== true : !BATCH_ERRORS.has(outcome.status);
}

/** Whether the server is of version 0.1, which lacks these fields. */
function isFieldUnknown({ body }: Rejected): boolean {
  return unknownFieldsOf(body).some((name) => name === 'unit' || name === 'metered');
}

function isHoldResult(result: Unchecked<HoldResponse> | null): boolean {
  return typeof result?.allowed === 'boolean';
}

/** Splits a batch response into single-hold responses. */
function splitBatchResponse({
  status,
  body,
}: Accepted<BatchResponse>): ServerResult<HoldResponse>[] {
  return body.holds.map((result) =>
    result.problem === undefined
      ? { isAway: false, isOk: true, status, body: result }
      : { isAway: false, isOk: false, status: 422, body: { code: result.problem } },
  );
}
