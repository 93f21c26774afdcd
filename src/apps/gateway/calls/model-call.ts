/** Builds a model call's record for the activity log, with its model, provider, tokens and cost. */

import { type CallRecord, recordText } from '#client/calls/call-record.js';
import type { CallOutcome } from '#client/calls/outcomes.js';
import type { Rejection } from '../errors.js';
import { presentedBy } from '../http/headers.js';
import { requestIdOf } from '../http/request-id.js';
import type { ModelCall } from '../models/call-stages.js';
import { NO_CHARGE } from '../models/cost/charge.js';
import type { RelayResult } from '../models/response/relay-contract.js';
import { originOf } from './call-origin.js';
import type { CallRecorder } from './call-recorder.js';

export interface ModelCallEnd extends Partial<RelayResult> {
  readonly outcome: CallOutcome;
  readonly rejection: Rejection | undefined;
  readonly audience: string;
}

/** Records the call, once. The usage that `settle` reports is saved with the record. */
export function recordModelCall(
  recorder: CallRecorder,
  call: ModelCall,
  end: ModelCallEnd,
  settle?: () => void,
): void {
  const { context, facts } = describe(call, end);
  recorder.record(context, facts, settle);
}

/** Returns the record that an admitted call would have if it ended now. */
export function draftModelCall(
  recorder: CallRecorder,
  call: ModelCall,
  end: ModelCallEnd,
): CallRecord {
  const { context, facts } = describe(call, end);
  return recorder.draft(context, facts) as CallRecord;
}

function describe(
  call: ModelCall,
  { outcome, rejection, refusal, status, firstByteMs, audience }: ModelCallEnd,
) {
  const { request, response, startMs, pass, endpoint, model, charge = NO_CHARGE } = call;
  const presented = () => presentedBy(request, audience);
  const requestId = requestIdOf(response);
  const context = { request, requestId, startMs, pass, presented, rejection, endpoint };
  const facts = {
    kind: 'model',
    outcome,
    model: model?.servedAs ?? model?.name,
    provider: model?.provider.name,
    status: status || undefined,
    reason: refusal && recordText(`The provider refused the request (${refusal.code}).`),
    ...originOf(request),
    ...(call.prompt !== undefined && { promptId: call.prompt }),
    decision: call.grant?.decision?.ref,
    inputTokens: charge.inputTokens,
    cachedTokens: charge.cachedTokens,
    cacheWriteTokens: charge.cacheWriteTokens || undefined,
    cacheWrite1hTokens: charge.cacheWrite1hTokens || undefined,
    outputTokens: charge.outputTokens,
    tier: charge.tier,
    microusd: charge.microusd,
    toolMicrousd: charge.toolMicrousd || undefined,
    estimated: charge.isEstimated || charge.isPriceEstimated,
    fallback: (charge.microusd > 0 && model?.fallback) || undefined,
    firstByteMs: firstByteMs === undefined ? undefined : Math.round(firstByteMs),
  } as const;
  return { context, facts };
}
