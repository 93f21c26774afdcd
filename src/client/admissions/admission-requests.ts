/**
 * Batches the admissions of one event-loop iteration into one HTTP request, for `AdmissionClient`.
 * An admission asks the server whether one call may proceed, and each gets its own result. If the
 * server rejects a batch as invalid, its admissions are sent singly, so that a bad one cannot fail
 * the others.
 */

import type { Clock } from '../../runtime/time/clock.js';
import { batchOperation } from '../api/serialized.js';
import type { Rejected, ServerCalls, Unavailable } from '../transport/server-calls.js';
import type { Admission, AdmissionRequest, NotAdmitted } from './admission-types.js';

const OPERATION = 'POST /api/v1/admissions';
export const ADMISSIONS_MAX = 100;
/** Keeps a batch below the server's limit. A larger admission is sent alone. */
const BATCH_LENGTH_MAX = 512 * 1024;
/** A batch ends at its earliest deadline, so a retry with less time left goes into another one. */
const DEADLINES_APART_MAX_MS = 250;
/** One invalid admission can fail its whole batch with these statuses. */
const BATCH_ERRORS = new Set([400, 413, 422]);

export interface SentAdmission extends AdmissionRequest {
  readonly id: string;
}

/** The result of one attempt. With `isInDoubt`, the server may have created the hold regardless. */
export interface Attempt {
  readonly result: Admission;
  readonly isInDoubt: boolean;
  readonly isOverloaded?: boolean | undefined;
  /** A replica or its proxy reported an outage, which need not concern the other replicas. */
  readonly isReplicaDown?: boolean;
}

interface Waiting {
  /** A `SentAdmission`, as JSON. */
  readonly text: string;
  readonly withinMs: number;
  readonly resolve: (attempt: Attempt) => void;
}

export function notAdmitted(code: string, detail: string, retryable: boolean): NotAdmitted {
  return { admitted: false, code, detail, retryable };
}

export class AdmissionRequests {
  private waiting: Waiting[] = [];

  constructor(
    private readonly calls: ServerCalls,
    private readonly clock: Clock,
  ) {}

  /** Makes one attempt, and never rejects. */
  send(text: string, withinMs: number): Promise<Attempt> {
    return new Promise((resolve) => {
      if (this.waiting.push({ text, withinMs, resolve }) > 1) return;
      this.clock.afterTurn(() => this.sendWaiting());
    });
  }

  private sendWaiting(): void {
    let batch: Waiting[] = [];
    let length: number = 0;
    for (const one of this.waiting.splice(0)) {
      length += one.text.length;
      const isFull = batch.length === ADMISSIONS_MAX || length > BATCH_LENGTH_MAX;
      const apartMs = Math.abs(one.withinMs - (batch[0] ?? one).withinMs);
      if (batch.length > 0 && (isFull || apartMs > DEADLINES_APART_MAX_MS)) {
        void this.post(batch);
        batch = [];
        length = one.text.length;
      }
      batch.push(one);
    }
    void this.post(batch);
  }

  private async post(batch: readonly Waiting[]): Promise<void> {
    const texts = batch.map(({ text }) => text);
    const outcome = await this.calls.attempt(batchOperation(OPERATION, 'admissions', texts, {}), {
      withinMs: Math.min(...batch.map(({ withinMs }) => withinMs)),
      isValidBody: ({ admissions }) =>
        Array.isArray(admissions) && admissions.length === batch.length,
      reportsOutage: ({ admissions }) => (admissions as Admission[]).some(isOutage),
      needsRoute: true,
    });
    if (outcome.isOk) {
      for (const [at, result] of (outcome.body.admissions as Admission[]).entries()) {
        const isInDoubt = !result.admitted && result.retryable;
        const isOverloaded = !result.admitted && result.code === 'overloaded';
        batch[at]?.resolve({ result, isInDoubt, isOverloaded, isReplicaDown: isOutage(result) });
      }
    } else if (!outcome.isAway && BATCH_ERRORS.has(outcome.status) && batch.length > 1) {
      for (const one of batch) void this.post([one]);
    } else {
      for (const { resolve } of batch) resolve(failed(outcome));
    }
  }
}

function isOutage(result: Admission): boolean {
  return result?.admitted === false && result.retryable && result.code !== 'overloaded';
}

/**
 * Turns the failure of a whole request into an admission's result. `isAway`: no server responded.
 */
function failed(outcome: Rejected | Unavailable): Attempt {
  if (outcome.isAway) {
    const result =
      outcome.status === 404
        ? notAdmitted('server_outdated', `The server or a proxy lacks ${OPERATION}.`, true)
        : notAdmitted('unavailable', `No server responded (${outcome.reason}).`, true);
    const { isInDoubt, isOverloaded, isStoreFull, status } = outcome;
    return { result, isInDoubt, isOverloaded, isReplicaDown: status >= 502 && !isStoreFull };
  }
  const { code, detail, title, errors } = outcome.body;
  const [field] = Array.isArray(errors) ? errors : [];
  const why = field ? `${field.pointer} ${field.detail}` : String(detail ?? title);
  // The code of a request-level 401 concerns the gateway's token, not the caller's credential.
  const result = BATCH_ERRORS.has(outcome.status)
    ? notAdmitted(code, why, false)
    : notAdmitted('gateway_rejected', `Halos rejected the gateway (${code}).`, false);
  return { result, isInDoubt: false };
}
