/** Reports a model call that has ended: its activity record, its metrics and its log line. */

import type { CallOutcome } from '#client/calls/outcomes.js';
import { GATEWAY_AUDIENCE } from '../admission/credentials.js';
import { recordModelCall } from '../calls/model-call.js';
import type { Rejection } from '../errors.js';
import { statusFor } from '../http/coding-agents.js';
import { requestIdOf } from '../http/request-id.js';
import type { ModelCall } from './call-stages.js';
import { NO_CHARGE } from './cost/charge.js';
import type { RelayResult } from './response/relay-contract.js';
import type { ModelRoutesOptions } from './route-options.js';

/** Queues the call's record, in one write with the usage that `settling` reports. */
export function storeCall(
  { recorder }: ModelRoutesOptions,
  call: ModelCall,
  rejection: Rejection | undefined,
  settling?: () => void,
): void {
  const { result } = call;
  const outcome = outcomeOf(result, rejection);
  const end = { outcome, audience: GATEWAY_AUDIENCE, ...result, rejection };
  recordModelCall(recorder, call, end, settling);
}

/** Logs who called which model and what it cost, but nothing of the request or the response. */
export function reportCall(
  options: ModelRoutesOptions,
  call: ModelCall,
  rejection: Rejection | undefined,
): void {
  const { metrics, log, clock } = options;
  const { model, charge = NO_CHARGE, result, response } = call;
  const outcome = outcomeOf(result, rejection);
  if (model !== undefined) metrics.called(model, outcome, charge, result?.firstByteMs);
  options.state.gaps.note(call, rejection);
  call.release?.end(result, charge.microusd);
  // A forwarded call's record was saved with its settlement.
  if (result === undefined) storeCall(options, call, rejection);
  const fields = {
    requestId: requestIdOf(response),
    route: call.endpoint.name,
    status: response.headersSent
      ? response.statusCode
      : rejection && statusFor(call.request, rejection),
    outcome,
    client: call.request.socket.remoteAddress,
    ...call.pass?.caller,
    model: model?.servedAs ?? model?.name,
    provider: model?.provider.name,
    inputTokens: charge.inputTokens,
    outputTokens: charge.outputTokens,
    costMicrousd: charge.microusd,
    estimated: charge.isEstimated || charge.isPriceEstimated,
    hold: call.grant?.hold?.id,
    durationMs: Math.round(clock.monotonicMs() - call.startMs),
  };
  if (rejection === undefined || rejection.status < 500) log.info(fields, 'Call completed.');
  else log.warn({ ...fields, reason: rejection.message }, 'Call failed.');
}

/**
 * Returns the call's outcome: `ok` or an error code. A provider's refusal comes first, because a
 * client may disconnect as soon as it reads one.
 */
export function outcomeOf(result: RelayResult | undefined, rejection?: Rejection): CallOutcome {
  const decided = result?.refusal?.outcome ?? rejection?.code;
  if (decided !== undefined) return decided;
  if (result === undefined || result.isClientGone) return 'client_closed';
  return result.rejection?.code ?? (result.hasFailed ? 'provider_error' : 'ok');
}
