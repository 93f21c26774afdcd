/**
 * Computes what a model call uses in each unit that a budget can have: microusd, tokens and
 * requests. A charge is the call's maximum, an estimate while it runs, or its final cost, which
 * comes from the provider's reported usage if there is any. Pure.
 */
import { isSameModel } from '#policy/names/aliases.js';
import { Price } from '#pricing/price.js';
import { inputTokens, type Usage } from '#pricing/usage.js';
import { BYTES_PER_TOKEN } from '../request/input-size.js';
import type { ModelRequest } from '../request/model-request.js';

/**
 * The output rate assumed for an unfinished call, because reasoning is billed but can be hidden.
 */
const TOKENS_PER_SECOND = 50;
/** The price of an image model that has none: the highest list prices among OpenAI's. */
const IMAGE_ESTIMATE = new Price({ input: 10, cacheRead: 2.5, output: 40 }, 'openai');

export interface Charge {
  readonly microusd: number;
  readonly tokens: number;
  readonly requests: number;
  readonly inputTokens: number;
  /** The part of `inputTokens` that was read from the provider's cache. */
  readonly cachedTokens: number;
  /** The parts of `inputTokens` that were written to it, for the default lifetime or an hour. */
  readonly cacheWriteTokens: number;
  readonly cacheWrite1hTokens: number;
  readonly outputTokens: number;
  /** Which prices applied: see `Price.tierName`. */
  readonly tier?: string;
  /** The part of `microusd` that is for the provider's tools. */
  readonly toolMicrousd?: number;
  /** The provider reported no final usage. */
  readonly isEstimated: boolean;
  /** The model, tier or a tool has no price of its own, so `microusd` uses an estimated one. */
  readonly isPriceEstimated?: boolean;
}

/** The state of a response so far. */
export interface Progress {
  /** The usage that the provider has reported so far, if any. */
  readonly usage: Usage | undefined;
  readonly isFinal: boolean;
  readonly generatedBytes: number;
  readonly elapsedMs: number;
}

const NO_USAGE: Usage = { input: 0, cacheRead: 0, cacheWrite: 0, cacheWrite1h: 0, output: 0 };

/** The charge of a call that the provider did not bill. */
export const NO_CHARGE: Charge = { ...chargeOf(0, NO_USAGE, false), requests: 0 };

/** Returns the most that the request can cost, if every fallback runs too. */
export function maximumCharge(request: ModelRequest): Charge {
  const { price, bounds, fallbacks, endpoint } = request;
  if (endpoint.tool !== undefined) return priced(request, NO_USAGE, true);
  const usage = { ...NO_USAGE, input: bounds.inputTokens, output: bounds.outputTokens };
  let microusd = price.maxCost(bounds);
  for (const { price: other, outputTokens, tier } of fallbacks) {
    microusd += other.maxCost({ ...bounds, outputTokens, tier });
    usage.input += bounds.inputTokens;
    usage.output += outputTokens;
  }
  return chargeOf(microusd, usage, true);
}

/**
 * Returns the charge for `output` tokens and the reported input. Without a report, the input is
 * estimated, with `cachedShare` of it read from the cache.
 */
export function estimatedCharge(
  request: ModelRequest,
  output: number,
  reported?: Usage,
  cachedShare = 0,
): Charge {
  const cacheRead = Math.floor(request.likelyInputTokens * cachedShare);
  const input = request.likelyInputTokens - cacheRead;
  // Drop `steps`, which would be priced with the reported output instead of `output`.
  const { steps: _, ...counts } = reported ?? { ...NO_USAGE, input, cacheRead };
  return priced(request, { ...counts, output }, true);
}

/**
 * Returns the charge for the final usage, or else an estimate. Only an unmetered call's estimate is
 * capped at the maximum.
 */
export function finalCharge(
  request: ModelRequest,
  progress: Progress,
  { isMetered, cachedShare }: { readonly isMetered: boolean; readonly cachedShare: number },
): Charge {
  const { usage, isFinal } = progress;
  if (usage !== undefined && isFinal) return priced(request, usage, false);
  const charge = estimatedCharge(request, meteredOutput(request, progress), usage, cachedShare);
  if (isMetered) return charge;
  const most = maximumCharge(request);
  const microusd = Math.min(charge.microusd, most.microusd);
  return { ...charge, microusd, tokens: Math.min(charge.tokens, most.tokens) };
}

/** A session's previous call, whose input the provider reported. */
export interface LastCall {
  readonly provider: string;
  readonly inputTokens: number;
  readonly cachedTokens: number;
  /** The input tokens that the gateway had estimated for that call. */
  readonly likelyInputTokens: number;
}

/**
 * Estimates the input of a call that extends the session's previous one, as that call's input from
 * the cache plus the growth. This favors the caller, so it is only for calls that the provider
 * broke off.
 */
export function continuedUsage(
  { model, likelyInputTokens }: ModelRequest,
  last: LastCall | undefined,
): Usage | undefined {
  if (last?.provider !== model.provider.name) return undefined;
  if (likelyInputTokens < last.likelyInputTokens) return undefined;
  const input = likelyInputTokens - last.likelyInputTokens;
  return { ...NO_USAGE, cacheRead: last.inputTokens, input };
}

/**
 * Returns the output tokens to count so far: the highest of those by size, by time and as reported.
 */
export function meteredOutput(request: ModelRequest, progress: Progress): number {
  const bySize = progress.generatedBytes / BYTES_PER_TOKEN;
  const byTime = (progress.elapsedMs * TOKENS_PER_SECOND) / 1000;
  const assumed = Math.min(byTime, largestOutput(request));
  return withinLimit(request, Math.ceil(Math.max(bySize, assumed, progress.usage?.output ?? 0)));
}

/** Caps `output` only if the provider enforces a limit, as `maxOutputTokens` may be too low. */
export function withinLimit(request: ModelRequest, output: number): number {
  return request.isOutputLimited ? Math.min(output, largestOutput(request)) : output;
}

/** Returns the output limit of the largest attempt, because a fallback can have a higher one. */
export function largestOutput({ bounds, fallbacks }: ModelRequest): number {
  return fallbacks.reduce((most, one) => Math.max(most, one.outputTokens), bounds.outputTokens);
}

/** Prices the usage. If the provider reports no tier or region, the requested one is assumed. */
function priced(request: ModelRequest, usage: Usage, isEstimated: boolean): Charge {
  const { price, bounds, impliedTools, endpoint } = request;
  const { region = bounds.region, tools = impliedTools, fallbackModel } = usage;
  const { input, cacheRead, cacheWrite, cacheWrite1h, output } = usage;
  // After a fallback, the reported tier and any counts without steps are those of that model.
  const tier = (fallbackModel === undefined ? usage.tier : undefined) ?? bounds.tier;
  const steps = usage.steps ?? (fallbackModel ? [{ model: fallbackModel, ...usage }] : undefined);
  const whole = {
    input,
    cacheRead,
    cacheWrite,
    cacheWrite1h,
    output,
    steps,
    tier,
    region,
    tools,
    hasUnpricedTokens: usage.hasUnpricedTokens,
    hasContainer: usage.hasContainer,
  } as Usage;
  const priceOf = (model: string) => priceOfReported(request, model);
  const images = imageCost(request, usage);
  const microusd = price.cost(whole, priceOf) + images;
  const charge = Object.assign(chargeOf(microusd, usage, isEstimated), {
    tier: price.tierName(whole, priceOf),
    toolMicrousd: price.toolCost(whole) + images,
  });
  // OpenAI publishes no price for its search route.
  const isGuess =
    (endpoint.tool !== undefined && !price.isFree) ||
    images > 0 ||
    price.isEstimate(whole, priceOf);
  return isGuess ? { ...charge, isPriceEstimated: true } : charge;
}

/** Returns the cost of the image tool's tokens, unless the price entry has a fee per image. */
function imageCost({ price, imagePrice }: ModelRequest, { images }: Usage): number {
  if (images === undefined || price.isFree || price.hasTool('image_generation')) return 0;
  return (imagePrice ?? IMAGE_ESTIMATE).cost(images);
}

/**
 * Finds the price of a model that the provider reports, also under a spelling such as its dated
 * name.
 */
function priceOfReported(request: ModelRequest, reported: string): Price | undefined {
  const { model, price, otherPrices } = request;
  const exact = otherPrices.get(reported);
  if (exact !== undefined) return exact;
  for (const [name, other] of otherPrices) if (isSameModel(name, reported)) return other;
  const names = [model.name, model.providerModel, model.cloudId, model.servedAs];
  return names.some((name) => name && isSameModel(name, reported)) ? price : undefined;
}

function chargeOf(microusd: number, usage: Usage, isEstimated: boolean): Charge {
  const input = inputTokens(usage);
  return {
    microusd,
    tokens: input + usage.output,
    requests: 1,
    inputTokens: input,
    cachedTokens: usage.cacheRead,
    cacheWriteTokens: usage.cacheWrite,
    cacheWrite1hTokens: usage.cacheWrite1h,
    outputTokens: usage.output,
    isEstimated,
  };
}
