/** Validates a model request, makes the gateway's few edits, and bounds what it can cost. Pure. */

import type { CallBounds, Price } from '../../pricing/price.js';
import { isRecord } from '../../runtime/is-record.js';
import type { Model } from '../config/config.js';
import { quoted, Rejection } from '../errors.js';
import { invalid, type JsonObject } from '../http/json-object.js';
import type { Endpoint } from './endpoints.js';
import { inspectContent, toolName } from './request-content.js';

/** OpenAI's own limit. */
const CHOICES_MAX = 128;
/** Beyond any model, and small enough to keep costs exact. */
const OUTPUT_TOKENS_MAX = 10_000_000;
/** With these, a provider may run another model, whose kills, policy and price were not checked. */
const FALLBACK_FIELDS = ['fallbacks', 'models'];

/** A request that is ready to be held and forwarded. */
export interface ModelRequest {
  readonly endpoint: Endpoint;
  readonly model: Model;
  readonly price: Price;
  /** What the provider receives. */
  readonly body: Buffer;
  readonly isStream: boolean;
  /** The gateway asked for the usage event, and the client did not. */
  readonly hidesUsage: boolean;
  /** How many completions were requested. */
  readonly choices: number;
  readonly bounds: CallBounds;
}

export function modelOf(
  body: JsonObject,
  { dialect }: Endpoint,
  models: ReadonlyMap<string, Model>,
  name = body.decoded('model'),
): Model {
  if (typeof name !== 'string') throw invalid('"model" must be a string.');
  const model = models.get(name);
  if (model?.provider.dialect === dialect) return model;
  const why = model ? `uses the ${model.provider.dialect} API` : 'is not configured';
  throw new Rejection('model_not_found', `The model ${quoted(name)} ${why} at this gateway.`);
}

export function prepareRequest(body: JsonObject, endpoint: Endpoint, model: Model): ModelRequest {
  const { price } = model;
  if (price === undefined) throw unpriced(`The model ${quoted(model.name)}`);
  if (body.get('background')) throw invalid('"background" is not supported: it cannot be killed.');
  for (const key of FALLBACK_FIELDS) {
    if (body.get(key) !== undefined) throw invalid(`"${key}" is not supported: name one model.`);
  }
  const { isUnbounded, hasAudio, providerTools } = inspectContent(body);
  if (hasAudio && !price.isFree) throw unpriced('Audio');
  for (const tool of providerTools) {
    if (model.providerTools.some((listed) => toolName(listed) === tool)) continue;
    const message = `The provider-run tool ${quoted(tool)} is not in this model's providerTools.`;
    throw new Rejection('provider_tool_denied', message);
  }
  const isStream = body.get('stream') ?? false;
  if (typeof isStream !== 'boolean') throw invalid('"stream" must be true or false.');
  const hidesUsage = isStream && endpoint.name === 'chat' && requestUsage(body);
  if (model.providerModel !== undefined) body.set('model', model.providerModel);
  const inputMax = model.maxInputTokens * (endpoint.name === 'embeddings' ? inputCount(body) : 1);
  const choices = endpoint.outputLimits.length === 0 ? 1 : choicesOf(body);
  const bounds = {
    inputTokens: isUnbounded ? inputMax : Math.min(body.bytes.length, inputMax),
    outputTokens: limitOutput(body, endpoint, model) * choices,
    tier: tierOf(body, price),
  };
  return { endpoint, model, price, body: body.edited(), isStream, hidesUsage, choices, bounds };
}

/** Enables the usage event. Returns true if the client had not requested it itself. */
function requestUsage(body: JsonObject): boolean {
  const given = body.decoded('stream_options') ?? {};
  if (!isRecord(given)) throw invalid('"stream_options" must be an object.');
  if (given['include_usage'] === true) return false;
  const others = Object.entries(given).filter(([key]) => key.toLowerCase() !== 'include_usage');
  body.set('stream_options', { ...Object.fromEntries(others), include_usage: true });
  return true;
}

/** `maxInputTokens` applies to each input of a batch of embeddings. */
function inputCount(body: JsonObject): number {
  const input = body.get('input');
  return Array.isArray(input) && typeof input[0] !== 'number' ? Math.max(1, input.length) : 1;
}

/** Applies `outputCap`, and returns the most output tokens of one choice. */
function limitOutput(body: JsonObject, endpoint: Endpoint, model: Model): number {
  const [usualKey] = endpoint.outputLimits;
  if (usualKey === undefined) return 0;
  const { outputCap: cap, maxOutputTokens } = model;
  let limit: number | undefined;
  for (const key of endpoint.outputLimits) {
    const given = integerIn(body, key);
    if (given === undefined) continue;
    // Some servers take zero or less as no limit.
    const isCapped = cap !== undefined && (given > cap || given < 1);
    if (isCapped) body.set(key, cap);
    limit = Math.max(limit ?? 0, isCapped ? cap : given < 1 ? maxOutputTokens : given);
  }
  if (limit === undefined && cap !== undefined) {
    body.set(endpoint.name === 'chat' ? model.provider.outputLimit : usualKey, cap);
  }
  return Math.min(limit ?? cap ?? maxOutputTokens, OUTPUT_TOKENS_MAX);
}

function choicesOf(body: JsonObject): number {
  const choices = integerIn(body, 'n') ?? 1;
  if (choices < 1 || choices > CHOICES_MAX) throw invalid(`"n" must be 1 to ${CHOICES_MAX}.`);
  return choices;
}

/** Some servers would convert a string, which the hold would then not cover. */
function integerIn(body: JsonObject, key: string): number | undefined {
  const value = body.get(key);
  if (value === undefined || Number.isInteger(value)) return value as number | undefined;
  throw invalid(`"${key}" must be an integer.`);
}

function tierOf(body: JsonObject, price: Price): string | undefined {
  const tier = body.get('speed') === 'fast' ? 'fast' : body.get('service_tier');
  if (tier !== undefined && typeof tier !== 'string') {
    throw invalid('"service_tier" must be a string.');
  }
  if (price.isFree || price.hasTier(tier)) return tier;
  throw unpriced(`The service tier ${quoted(tier ?? '')}`);
}

function unpriced(what: string): Rejection {
  return new Rejection('price_missing', `${what} has no price at this gateway.`);
}
