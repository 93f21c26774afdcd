/** Reads what tools and users put into a request to Messages, Responses or Chat Completions. */
import { USER_MESSAGE } from '#client/secret-findings.js';
import { isRecord } from '#runtime/json.js';
import type { JsonObject } from '../http/json-object.js';

type Item = Readonly<Record<string, unknown>>;

export interface Input {
  /** A tool's name, which is untrusted, or `USER_MESSAGE`. */
  readonly source: string | undefined;
  /** Never an image, a file or a signature. */
  readonly text: string;
}

/** The inputs between two outputs of the model. */
export interface Turn {
  readonly inputs: Input[];
  /** The length of all inputs from the conversation's start to this turn's end. */
  offset: number;
}

/** A result follows its call closely, so only this many of the latest calls are searched. */
const CALLS_SEARCHED_MAX = 128;

/** Oldest first. */
export function turnsOf(body: JsonObject, withUserText: boolean): Turn[] {
  const reader = new TurnReader(withUserText);
  reader.read(body.get('messages') ?? body.get('input'), true);
  return reader.turns;
}

class TurnReader {
  readonly turns: Turn[] = [];
  private readonly calls: Item[] = [];
  private current: Turn | undefined;
  private offset = 0;

  constructor(private readonly withUserText: boolean) {}

  read(content: unknown, isOfUser: boolean): void {
    if (Array.isArray(content)) for (const item of content) this.read(item, isOfUser);
    else if (isRecord(content)) this.readItem(content, isOfUser);
    else if (isOfUser && this.withUserText) this.add(content, USER_MESSAGE);
  }

  private readItem(item: Item, isOfUser: boolean): void {
    const { role, type } = item;
    if (isResult(item)) this.add(item, this.toolOf(item));
    else if (role !== undefined) {
      if (role === 'assistant') this.current = undefined;
      this.read(item['tool_calls'], false);
      this.read(item['content'], role === 'user');
    } else if (type === 'text' || type === 'input_text' || type === 'document') {
      if (isOfUser && this.withUserText) this.add(item, USER_MESSAGE);
    } else if (idOf(item) !== undefined) {
      this.calls.push(item);
      this.current = undefined;
    }
  }

  /** Some providers number their calls, so the latest call with the ID counts. */
  private toolOf(result: Item): string | undefined {
    const id = idOf(result);
    const first = Math.max(this.calls.length - CALLS_SEARCHED_MAX, 0);
    for (let at = this.calls.length - 1; at >= first; at -= 1) {
      const call = this.calls[at] as Item;
      if (idOf(call) === id) return nameOf(call);
    }
    return nameOf(result);
  }

  private add(value: unknown, source: string | undefined): void {
    if (typeof value === 'string') this.addText(value, source);
    else if (Array.isArray(value)) for (const block of value) this.add(block, source);
    else if (isRecord(value)) {
      const { content, output, text, stdout, stderr, source: document } = value;
      for (const field of [content, output, text, stdout, stderr]) {
        if (field !== undefined) this.add(field, source);
      }
      if (isRecord(document) && document['type'] === 'text') this.add(document['data'], source);
    }
  }

  private addText(text: string, source: string | undefined): void {
    if (this.current === undefined) {
      this.current = { inputs: [], offset: 0 };
      this.turns.push(this.current);
    }
    this.offset += text.length;
    this.current.offset = this.offset;
    this.current.inputs.push({ source, text });
  }
}

function isResult({ role, type }: Item): boolean {
  if (role === 'tool' || role === 'function' || type === 'tool_result') return true;
  return typeof type === 'string' && type.endsWith('_call_output');
}

function idOf(item: Item): unknown {
  return item['tool_use_id'] ?? item['call_id'] ?? item['tool_call_id'] ?? item['id'];
}

function nameOf(item: Item): string | undefined {
  const name = isRecord(item['function']) ? item['function']['name'] : item['name'];
  return typeof name === 'string' ? name : undefined;
}
