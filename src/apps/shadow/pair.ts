/**
 * A pair is what `halo-shadow` stores for each replayed request: the production response and one
 * candidate model's. It has two parts: the full text, which is encrypted if there is a key, and a
 * summary of the compared figures, which has no content.
 */
import type { KeptPair } from '#actors/shadow-budget/contract.js';
import type { Price } from '#pricing/price.js';
import { inputTokens, readUsage, readUsageObject } from '#pricing/usage.js';
import type { Random } from '#runtime/random.js';
import type { CallResult } from './call-candidate.js';
import type { Json } from './candidate-request.js';
import type { Candidate } from './config.js';
import { type PairKey, seal } from './pair-keys.js';
import { type Completion, messageText } from './response.js';

/** A production request and its response. */
export interface Job {
  readonly id: string;
  /** The body of a chat completion request. */
  readonly request: Json;
  readonly production: {
    /** The chat completion, or its text alone. */
    readonly response: unknown;
    readonly usage?: unknown;
    readonly latencyMs: number;
  };
}

/** The compared figures. They include no content, so reading them needs no key. */
export interface Side {
  /** In microusd; null if unknown. */
  readonly cost: number | null;
  readonly latencyMs: number;
  /** The length of the response text; null if there is none. */
  readonly characters: number | null;
}

export interface PairSummary {
  readonly candidate: string;
  /** Absent in pairs that earlier releases stored. */
  readonly model?: string;
  readonly production: Side;
  readonly answer: Side;
  /** Why there is no usable response. */
  readonly failure?: string;
  /** The status and the provider's error code, such as `400 unsupported_value temperature`. */
  readonly cause?: string;
}

export interface FinishedCall {
  readonly id: string;
  readonly job: Job;
  readonly candidate: Candidate;
  readonly called: CallResult;
  readonly charged: number;
}

/** The cost of a call: the whole reservation, unless the response proves another amount. */
export function chargeOf(
  price: Price,
  { completion, isFree }: CallResult,
  reserved: number,
): number {
  if (isFree) return 0;
  return completion?.usage === undefined ? reserved : price.cost(completion.usage);
}

export function keptPair(
  call: FinishedCall,
  productionPrice: Price | undefined,
  key: PairKey | undefined,
  random: Random,
): KeptPair {
  const { id, job, candidate, called, charged } = call;
  const { completion, failure, status, providerError, latencyMs } = called;
  const { request, production } = job;
  const error = providerError?.message;
  const text = JSON.stringify({
    job: job.id,
    candidate: candidate.name,
    model: candidate.model,
    request,
    production,
    answer: { ...storedForm(completion), failure, status, error, latencyMs, cost: charged },
  });
  const cause = [status ?? [], providerError?.cause ?? []].flat().join(' ');
  const summary: PairSummary = {
    candidate: candidate.name,
    model: candidate.model,
    production: productionSide(production, productionPrice),
    answer: { cost: charged, latencyMs, characters: lengthOf(completion?.text) },
    ...(failure === undefined ? {} : { failure }),
    ...(cause === '' ? {} : { cause }),
  };
  const sealed = seal(key, id, text, random);
  return { summary: JSON.stringify(summary), text: JSON.stringify(sealed) };
}

function storedForm(completion: Completion | undefined): object | undefined {
  if (completion?.usage === undefined) return completion;
  const { usage } = completion;
  const cached = usage.cacheRead === 0 ? {} : { cachedInputTokens: usage.cacheRead };
  return {
    ...completion,
    usage: { inputTokens: inputTokens(usage), outputTokens: usage.output, ...cached },
  };
}

function productionSide(
  { response, usage, latencyMs }: Job['production'],
  price: Price | undefined,
): Side {
  const text = typeof response === 'string' ? response : messageText(response);
  const tokens = readUsageObject(usage) ?? readUsage('openai', response);
  const cost = tokens === undefined ? undefined : price?.cost(tokens);
  return { cost: cost ?? null, latencyMs, characters: lengthOf(text) };
}

function lengthOf(text: string | undefined): number | null {
  return text === undefined ? null : [...text].length;
}
