/**
 * Builds a candidate's request: the production request with another model and an output cap,
 * without the fields that identify the user.
 *
 * A candidate is a model on which `halo-shadow` replays production requests, to compare the two.
 * The request comes with bounds on its tokens, from which the worker reserves its maximum cost.
 */

import type { CallBounds } from '#pricing/price.js';
import { isRecord } from '#runtime/json.js';
import type { Candidate } from './config.js';

export type Json = Readonly<Record<string, unknown>>;

/** A call that may be made once its cost is reserved. */
export interface CandidateRequest {
  /** A buffer, to keep it off the JavaScript heap for the duration of the call. */
  readonly body: Buffer;
  readonly bounds: CallBounds;
}

/** Fields that are dropped: the worker sets them, or they do not shape the response. */
const REMOVED = new Set([
  'model',
  'n',
  'max_tokens',
  'max_completion_tokens',
  'stream',
  'stream_options',
  'store',
  'service_tier',
  'prompt_cache_key',
  'prompt_cache_retention',
  'prompt_cache_options',
]);
/** Matches identifying fields: `user`, `metadata`, `safety_identifier`, and proxies' variations. */
const IDENTIFYING = /(^|_)(user|metadata|identifier|id|headers|tags|key)$/i;
/**
 * Fields that rule out a replay. They shape the response, but a candidate would ignore them
 * (Anthropic's format), misread them (token IDs differ between models) or bill them beyond the
 * reservation.
 */
const NOT_SHADOWABLE = [
  'system',
  'stop_sequences',
  'instructions',
  'logit_bias',
  'audio',
  'web_search_options',
  'search_parameters',
  'plugins',
  'models',
  'best_of',
];
const TOOL_OPTIONS = new Set(['tool_choice', 'parallel_tool_calls', 'function_call']);
/** More than any provider counts for one image, whatever its size. */
const IMAGE_TOKENS_MAX = 50_000;

/** Returns undefined if the candidate cannot be given everything that shapes the response. */
export function candidateRequest(
  production: Json,
  candidate: Candidate,
): CandidateRequest | undefined {
  const { model, maxOutputTokens, outputLimit, takes, omit } = candidate;
  const request = withoutAbsent(production, (name) => omit.includes(name));
  if (!Array.isArray(request['messages']) || !isShadowable(request)) return undefined;
  const messages = (request['messages'] as readonly unknown[]).map(cleanMessage);
  const needsTools = usesTools(request, messages);
  if (needsTools && !takes.includes('tools')) return undefined;
  const images = imagesIn(messages);
  if (images === undefined || (images > 0 && !takes.includes('images'))) return undefined;
  const outputTokens = Math.min(maxOutputTokens, wantedOutput(request) ?? maxOutputTokens);
  const isStream = request['stream'] === true;
  const isRemoved = (name: string): boolean =>
    REMOVED.has(name) || IDENTIFYING.test(name) || (!needsTools && TOOL_OPTIONS.has(name));
  const body = Buffer.from(
    JSON.stringify({
      model,
      ...withoutAbsent(request, isRemoved),
      messages,
      [outputLimit]: outputTokens,
      stream: isStream,
      ...(isStream ? { stream_options: { include_usage: true } } : {}),
    }),
  );
  // A token is at least one byte long.
  return { body, bounds: { inputTokens: body.length + images * IMAGE_TOKENS_MAX, outputTokens } };
}

/** Whether a value is absent. SDKs write that as `null` or `[]`, which some providers reject. */
export function isAbsent(value: unknown): boolean {
  return value === undefined || value === null || (Array.isArray(value) && value.length === 0);
}

function withoutAbsent(object: Json, isRemoved: (name: string) => boolean): Json {
  return Object.fromEntries(
    Object.entries(object).filter(([name, value]) => !isAbsent(value) && !isRemoved(name)),
  );
}

/** Drops a message's absent fields, except `content: null`, which some providers require. */
function cleanMessage(message: unknown): unknown {
  if (!isRecord(message)) return message;
  const { content } = message;
  return { ...withoutAbsent(message, () => false), ...(content === undefined ? {} : { content }) };
}

function isShadowable(request: Json): boolean {
  const { modalities, tools, logit_bias: bias } = request;
  const isNeutral = (name: string): boolean =>
    (name === 'logit_bias' && isRecord(bias) && Object.keys(bias).length === 0) ||
    (name === 'best_of' && request[name] === 1);
  if (NOT_SHADOWABLE.some((name) => name in request && !isNeutral(name))) return false;
  if (Array.isArray(modalities) && modalities.some((one) => one !== 'text')) return false;
  // Other types are run and billed by the provider.
  const isRunByCaller = (tool: unknown): boolean =>
    isRecord(tool) && (tool['type'] === 'function' || tool['type'] === 'custom');
  return !Array.isArray(tools) || tools.every(isRunByCaller);
}

function wantedOutput(request: Json): number | undefined {
  const wanted = request['max_completion_tokens'] ?? request['max_tokens'];
  return Number.isSafeInteger(wanted) && Number(wanted) > 0 ? Number(wanted) : undefined;
}

function usesTools(request: Json, messages: readonly unknown[]): boolean {
  const isOfTool = (message: unknown): boolean =>
    isRecord(message) &&
    (['tool', 'function'].includes(String(message['role'])) ||
      'tool_calls' in message ||
      'function_call' in message);
  return 'tools' in request || 'functions' in request || messages.some(isOfTool);
}

/** Counts the images. Returns undefined if there is content other than text and images. */
function imagesIn(messages: readonly unknown[]): number | undefined {
  let images = 0;
  for (const message of messages) {
    if (!isRecord(message)) continue;
    if ('audio' in message) return undefined;
    const { content } = message;
    for (const part of Array.isArray(content) ? (content as readonly unknown[]) : []) {
      const type = isRecord(part) ? part['type'] : undefined;
      if (type === 'image_url') images += 1;
      else if (type !== 'text' && type !== 'refusal') return undefined;
    }
  }
  return images;
}
