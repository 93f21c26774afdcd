/** What a call is charged, in each unit that a budget can have. Pure. */
import { inputTokens, type UsageReader } from '../../pricing/usage.js';
import type { ModelRequest } from './model-request.js';

/** Reasoning is billed but not streamed, so an unfinished call is also charged for its time. */
const TOKENS_PER_SECOND = 200;

export interface Charge {
  readonly microusd: number;
  readonly tokens: number;
  readonly requests: number;
  readonly inputTokens: number;
  readonly outputTokens: number;
  /** The provider reported no final usage. */
  readonly isEstimated: boolean;
}

/** For a call that the provider did not bill. */
export const NO_CHARGE: Charge = { ...chargeOf(0, 0, 0, false), requests: 0 };

/** The most that the request can cost. */
export function heldCharge({ price, bounds }: ModelRequest): Charge {
  return chargeOf(price.maxCost(bounds), bounds.inputTokens, bounds.outputTokens, true);
}

/** The reported usage or, without a final report, an estimate that is bounded by the hold. */
export function finalCharge(
  request: ModelRequest,
  { usage, isFinal }: Pick<UsageReader, 'usage' | 'isFinal'>,
  generatedBytes: number,
  elapsedMs: number,
): Charge {
  const { price, bounds } = request;
  if (usage !== undefined && isFinal) {
    // A provider that does not report the tier is assumed to have used the requested one.
    const tier = usage.tier ?? bounds.tier;
    const cost = price.cost(tier === undefined ? usage : { ...usage, tier });
    return chargeOf(cost, inputTokens(usage), usage.output, false);
  }
  const byTime = Math.ceil((elapsedMs * TOKENS_PER_SECOND) / 1000);
  const output = Math.min(
    Math.max(generatedBytes, byTime, usage?.output ?? 0),
    bounds.outputTokens,
  );
  const input = usage === undefined ? bounds.inputTokens : inputTokens(usage);
  const cost =
    usage === undefined
      ? price.maxCost({ ...bounds, outputTokens: output })
      : price.cost({ ...usage, output });
  const held = heldCharge(request);
  const charge = chargeOf(Math.min(cost, held.microusd), input, output, true);
  return { ...charge, tokens: Math.min(charge.tokens, held.tokens) };
}

function chargeOf(microusd: number, input: number, output: number, isEstimated: boolean): Charge {
  const tokens = input + output;
  return { microusd, tokens, requests: 1, inputTokens: input, outputTokens: output, isEstimated };
}
