/**
 * Parses a candidate's response, plain or streamed, into its text, tool calls and usage.
 *
 * A candidate is a model on which `halo-shadow` replays production requests. It responds in
 * OpenAI's chat completion format.
 */

import { createParser } from 'eventsource-parser';
import { readUsage, type Usage, UsageReader } from '#pricing/usage.js';
import { isRecord, parseJson } from '#runtime/json.js';
import { isAbsent, type Json } from './candidate-request.js';
import { StreamedToolCalls } from './streamed-tool-calls.js';

/** The largest response, which exceeds that of any model. SSE framing does not count. */
export const RESPONSE_SIZE_MAX = 4 * 1024 * 1024;

/** A response that was read to its end. It may still be a failure: see `failureOf`. */
export interface Completion {
  readonly text: string;
  readonly toolCalls?: readonly unknown[];
  readonly finishReason?: string;
  /** The model's explanation for declining. */
  readonly refusal?: string;
  /** Absent if the provider reported none for the whole response. */
  readonly usage?: Usage;
}

/** Why there is no usable response, as pairs and metrics name it. */
export type FailureReason =
  | 'refused'
  | 'server_error'
  | 'unreachable'
  | 'broken_off'
  | 'timeout'
  | 'not_json'
  | 'not_an_answer'
  | 'filtered'
  | 'empty'
  | 'too_long'
  | 'killed'
  | 'stopped';

export class CallFailure extends Error {
  constructor(
    readonly reason: FailureReason,
    readonly providerError?: unknown,
  ) {
    super(reason);
  }
}

const FILTERED = /^(content_filter|refusal|safety|recitation|sensitive|prohibited_content)/i;
const FAILED = /^(error|abort|insufficient_system_resource|malformed_function_call)/i;

/** Returns why the response is unusable for the comparison, or undefined if it is usable. */
export function failureOf({
  text,
  toolCalls,
  finishReason = '',
  refusal,
}: Completion): FailureReason | undefined {
  if (FAILED.test(finishReason)) return 'not_an_answer';
  if (FILTERED.test(finishReason) || refusal !== undefined) return 'filtered';
  return text.trim() === '' && toolCalls === undefined ? 'empty' : undefined;
}

/** The text of a whole chat completion; undefined if it has no message. */
export function messageText(value: unknown): string | undefined {
  const message = firstChoice(value)?.['message'];
  return isRecord(message) ? textOf(message['content']) : undefined;
}

/** Content is a string or a list of parts. Thinking parts are left out. */
function textOf(content: unknown): string {
  if (!Array.isArray(content)) return typeof content === 'string' ? content : '';
  const texts = (content as readonly unknown[]).map((part) =>
    isRecord(part) && (part['type'] ?? 'text') === 'text' ? part['text'] : part,
  );
  return texts.filter((text) => typeof text === 'string').join('');
}

export function readPlain(body: string): Completion {
  const value = parsed(body);
  const choice = firstChoice(value);
  const message = choice?.['message'];
  if (!isRecord(message)) throw new CallFailure('not_an_answer');
  return completionOf({
    text: textOf(message['content']),
    toolCalls: toolCallsOf(message),
    finishReason: choice?.['finish_reason'],
    refusal: textOf(message['refusal']),
    usage: readUsage('openai', value),
  });
}

/** Reassembles a streamed response from chunks that may be split anywhere. */
export class StreamedResponse {
  private text = '';
  private refusal = '';
  private finishReason: string | undefined;
  private isDone = false;
  private readonly toolCalls = new StreamedToolCalls();
  private readonly usage = new UsageReader('openai');
  private readonly parser = createParser({
    maxBufferSize: RESPONSE_SIZE_MAX,
    onEvent: ({ data }) => this.take(data),
    onError: ({ type }) => {
      if (type === 'max-buffer-size-exceeded') throw new CallFailure('too_long');
    },
  });

  feed(text: string): void {
    this.parser.feed(text);
  }

  /** Call this after the last chunk. Throws `CallFailure` `broken_off` if it was cut short. */
  end(): Completion {
    try {
      // Some providers omit the empty line after the last event.
      this.parser.feed('\n\n');
    } catch (error) {
      if (!(error instanceof CallFailure && error.reason === 'not_json')) throw error;
    }
    if (!this.isDone && this.finishReason === undefined) throw new CallFailure('broken_off');
    const { text, refusal, finishReason } = this;
    const usage = this.isDone || this.usage.isFinal ? this.usage.usage : undefined;
    return completionOf({ text, refusal, finishReason, usage, toolCalls: this.toolCalls.all() });
  }

  private take(data: string): void {
    if (data.trim() === '[DONE]') this.isDone = true;
    if (this.isDone || data.trim() === '') return;
    const value = parsed(data);
    this.usage.take(value);
    const { delta, finish_reason: finishReason } = firstChoice(value) ?? {};
    if (typeof finishReason === 'string' && finishReason !== '') this.finishReason = finishReason;
    if (!isRecord(delta)) return;
    this.text += textOf(delta['content']);
    this.refusal += textOf(delta['refusal']);
    for (const piece of toolCallsOf(delta)) this.toolCalls.add(piece);
    if (this.text.length + this.refusal.length + this.toolCalls.size > RESPONSE_SIZE_MAX) {
      throw new CallFailure('too_long');
    }
  }
}

interface ResponseFields {
  readonly text: string;
  readonly toolCalls: readonly unknown[];
  readonly finishReason: unknown;
  readonly refusal: string;
  readonly usage: Usage | undefined;
}

function completionOf({
  text,
  toolCalls,
  finishReason,
  refusal,
  usage,
}: ResponseFields): Completion {
  // Output without output tokens means that the provider did not count them.
  const isCounted =
    usage !== undefined && (usage.output > 0 || (text === '' && toolCalls.length === 0));
  return {
    text,
    ...(toolCalls.length > 0 ? { toolCalls } : {}),
    ...(typeof finishReason === 'string' ? { finishReason } : {}),
    ...(refusal === '' ? {} : { refusal }),
    ...(isCounted ? { usage } : {}),
  };
}

function toolCallsOf({ tool_calls: calls, function_call: legacy }: Json): readonly unknown[] {
  if (Array.isArray(calls) && calls.length > 0) return calls;
  return isRecord(legacy) ? [{ type: 'function', function: legacy }] : [];
}

function firstChoice(value: unknown): Json | undefined {
  const choices = isRecord(value) ? value['choices'] : undefined;
  const [first] = Array.isArray(choices) ? (choices as unknown[]) : [];
  return isRecord(first) ? first : undefined;
}

/** Parses a body or an event, and throws if it has an error, which some send with status 200. */
function parsed(text: string): Json {
  const value = parseJson(text);
  if (value === undefined) throw new CallFailure('not_json');
  if (!isRecord(value)) throw new CallFailure('not_an_answer');
  const error = [value['error'], firstChoice(value)?.['error']].find(
    (one) => one && !isAbsent(one),
  );
  if (error !== undefined) throw new CallFailure('not_an_answer', error);
  return value;
}
