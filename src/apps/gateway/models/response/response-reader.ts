/**
 * Reads a provider's response as it passes: its usage, how much it generated, and whether it is
 * complete. Parsing every event would cost more than forwarding it, so one regular expression finds
 * the few that matter. A quote inside a JSON string is escaped, so content cannot imitate a key.
 */

import { UsageReader } from '#pricing/usage.js';
import { closingQuote, isRecord, parseJson } from '#runtime/json.js';
import { eventData } from '../../http/event-data.js';
import { eventAround } from '../../http/event-splitter.js';
import { type ErrorFields, errorBody } from '../../http/respond.js';
import type { Endpoint } from '../endpoints.js';
import { errorIn, type ProviderError } from '../providers/provider-errors.js';
import { containerOf } from '../request/request-content.js';
import type { StoredIds } from '../request/stored-context.js';

type Json = Readonly<Record<string, unknown>>;

/**
 * Builds that expression. Group 1 is the key of generated text; other matches mark events to parse.
 */
function marks(generated: string, parsed: string): RegExp {
  return new RegExp(`"(?:(${generated})"\\s*:\\s*"|${parsed})`, 'g');
}

const CHAT_MARKS = marks(
  'content|reasoning_content|reasoning|refusal|arguments',
  '(?:usage|error)"\\s*:\\s*\\{|(?:finish_reason|error)"\\s*:\\s*"',
);
const STREAM_MARKS: Partial<Record<Endpoint['name'], RegExp>> = {
  responses: marks('delta', '(?:response\\.(?:created|completed|incomplete|failed)|error)"'),
  messages: marks('text|thinking|partial_json', '(?:message_(?:start|delta|stop)|error|fallback)"'),
};
const PLAIN_GENERATED =
  /"(?:content|reasoning_content|reasoning|arguments|text|thinking)"\s*:\s*"/g;
const DONE = /(?:^|[\r\n])data: ?\[DONE\]/;
const GENERATED_ITEM = /^(?:message|reasoning|function_call|custom_tool_call)$/;
const LAST_EVENT = /^(?:message_stop|response\.(?:completed|incomplete|failed))$/;

/** All text is Latin-1, one character per byte. */
export class ResponseReader {
  readonly usage: UsageReader;
  /** Bytes of generated text, as they are written in JSON. */
  generatedBytes = 0;
  /** The stream's last event has arrived, so its usage will not change. */
  hasEnded = false;
  /** The first error that the provider has sent, although its status was a success. */
  error: ProviderError | undefined;
  private isUnreadable = false;
  /** The indexes of the choices that have a finish reason. */
  private readonly finished = new Set<unknown>();
  /** The latest state of the response or message. */
  private response: Json = {};
  /** Anthropic's stream names its container in one of the last events. */
  private container: unknown;
  private lastEvents = '';

  constructor(
    private readonly endpoint: Endpoint,
    private readonly hidesUsage: boolean,
    private readonly choices = 1,
  ) {
    this.usage = new UsageReader(endpoint.dialect);
  }

  get hasFailed(): boolean {
    return this.error !== undefined || this.isUnreadable;
  }

  /** Whether the client can tell how the stream ended. Some chat servers omit `[DONE]`. */
  get isComplete(): boolean {
    return this.hasEnded || this.hasFailed || this.finished.size >= this.choices;
  }

  /** The IDs under which the provider may have stored the response and its parts. */
  get storedIds(): StoredIds {
    const { id, conversation, store } = this.response;
    if (store === false) return { items: [] };
    const isGenerated = ({ type }: Json): boolean => GENERATED_ITEM.test(String(type));
    const { output } = this;
    return {
      response: id,
      conversation: isRecord(conversation) ? conversation['id'] : undefined,
      items: output.filter(isGenerated).map((item) => item['id']),
      toolItems: output.filter((item) => !isGenerated(item)).map((item) => item['id']),
    };
  }

  /** The containers in which the provider ran code. They outlast even an unstored response. */
  get containerIds(): unknown[] {
    const container = this.container ?? this.response['container'];
    const ids = isRecord(container) ? [container['id']] : this.output.map(containerOf);
    return ids.filter((id) => typeof id === 'string');
  }

  private get output(): Json[] {
    const { output } = this.response;
    return Array.isArray(output) ? output.filter(isRecord) : [];
  }

  /** Takes a whole unstreamed body, or its outline and the size of the strings that it omits. */
  takeBody(text: string, omittedBytes = 0): void {
    const body = parseJson(text);
    this.usage.take(body);
    if (!isRecord(body)) this.isUnreadable = true;
    else if (body['error']) this.error = errorIn(body);
    else this.response = body;
    if (this.usage.isFinal) return;
    this.generatedBytes += omittedBytes;
    for (const { index, 0: key } of text.matchAll(PLAIN_GENERATED)) {
      this.generatedBytes += closingQuote(text, index + key.length) - index - key.length;
    }
  }

  /** Takes complete events, and returns those that the client is to receive. */
  takeEvents(text: string): string {
    const pattern = STREAM_MARKS[this.endpoint.name] ?? CHAT_MARKS;
    let shown = '';
    let shownUntil = 0;
    let parsedUntil = 0;
    pattern.lastIndex = 0;
    for (let match = pattern.exec(text); match !== null; match = pattern.exec(text)) {
      if (match[1] !== undefined) {
        const end = closingQuote(text, pattern.lastIndex);
        this.generatedBytes += end - pattern.lastIndex;
        pattern.lastIndex = end + 1;
      } else if (match.index >= parsedUntil) {
        const [start, end] = eventAround(text, match.index);
        parsedUntil = end;
        if (this.takeEvent(text.slice(start, end))) continue;
        shown += text.slice(shownUntil, start);
        shownUntil = end;
      }
    }
    if (pattern === CHAT_MARKS && text.includes('[DONE]') && DONE.test(text)) this.hasEnded = true;
    this.lastEvents = text;
    return shownUntil === 0 ? text : shown + text.slice(shownUntil);
  }

  /** Returns the error events that end a stream which the provider did not finish. */
  errorEvents(reason: ErrorFields): string {
    const { name, dialect } = this.endpoint;
    const body = errorBody(dialect, reason);
    if (name === 'messages') return event('error', body);
    if (name !== 'responses') return `data: ${JSON.stringify(body)}\n\n`;
    const { code, message } = reason;
    const numbers = [...this.lastEvents.matchAll(/"sequence_number"\s*:\s*(\d{1,9})/g)];
    const next = Number(numbers.at(-1)?.[1] ?? -1) + 1;
    const error = { code, message };
    const response = {
      id: this.response['id'],
      object: 'response',
      status: 'failed',
      output: [],
      error,
    };
    // Codex reads only the first of these, and OpenAI's SDK throws only on the second.
    return (
      event('response.failed', { type: 'response.failed', sequence_number: next, response }) +
      event('error', { type: 'error', sequence_number: next + 1, ...error, param: null, ...body })
    );
  }

  /** Parses one event, and returns whether the client is to receive it. */
  private takeEvent(text: string): boolean {
    const [data] = eventData(text);
    if (data === undefined) return true;
    this.usage.take(data);
    const { type, choices, message, response = message, delta, usage, error } = data;
    if (type === 'error' || type === 'response.failed' || error) this.error ??= errorIn(data);
    if (typeof type === 'string' && LAST_EVENT.test(type)) this.hasEnded = true;
    if (isRecord(response)) this.response = response;
    if (isRecord(delta)) this.container = delta['container'] ?? this.container;
    const list: readonly unknown[] = Array.isArray(choices) ? choices : [];
    for (const choice of list) {
      if (!isRecord(choice) || !choice['finish_reason']) continue;
      if (this.finished.size < this.choices) this.finished.add(choice['index']);
    }
    return !(this.hidesUsage && isRecord(usage) && list.length === 0 && !error);
  }
}

function event(name: string, data: object): string {
  return `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
}
