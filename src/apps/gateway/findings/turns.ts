/**
 * Extracts the text that the secret scan reads from a request to Messages, Responses or Chat
 * Completions: what the client wrote, such as tool results, users' messages and text documents,
 * grouped into turns. It skips the model's own output, images and binary files such as PDFs.
 */
import { INSTRUCTIONS, USER_MESSAGE } from '#client/secret-findings.js';
import { isRecord } from '#runtime/json.js';
import type { JsonObject } from '../http/json-object.js';
import type { StringPlace } from '../http/json-strings.js';

type Item = Readonly<Record<string, unknown>>;

/** `results` has the results of tools, `user` adds users' text, and `all` adds instructions. */
export type Scope = 'results' | 'user' | 'all';

export interface Input extends StringPlace {
  /**
   * Where the text is from: a tool's name, which is untrusted, `USER_MESSAGE` or `INSTRUCTIONS`.
   */
  readonly source: string | undefined;
  /** Never the encoded data of an image or a file, nor a signature. */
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
const TEXT_FIELDS = ['content', 'output', 'text', 'stdout', 'stderr'];
const TEXT_BLOCKS: readonly unknown[] = ['text', 'input_text', 'document', 'search_result'];

/** Returns the request's turns, oldest first, beginning with any instructions. */
export function turnsOf({ parsed }: JsonObject, scope: Scope): Turn[] {
  const reader = new TurnReader(scope);
  if (scope === 'all') {
    for (const key of ['system', 'instructions']) reader.read(parsed, key, 'system');
  }
  for (const key of ['messages', 'input']) reader.read(parsed, key, 'user');
  return reader.turns;
}

/**
 * Walks the messages of all three APIs alike. An assistant's message or a tool call ends the
 * current turn. Tool calls are kept, to name the tool of a later result.
 */
class TurnReader {
  readonly turns: Turn[] = [];
  private readonly calls: Item[] = [];
  private current: Turn | undefined;
  private offset = 0;

  constructor(private readonly scope: Scope) {}

  /** Reads a message, its content, or a list of either. `role` is that of the enclosing message. */
  read(holder: object, key: string | number, role: unknown): void {
    const content = (holder as Item)[key];
    if (Array.isArray(content)) {
      for (let at = 0; at < content.length; at += 1) this.read(content, at, role);
    } else if (isRecord(content)) {
      this.readItem(content, role);
    } else {
      const source = this.sourceOf(role);
      if (source !== undefined) this.add(holder, key, source);
    }
  }

  private readItem(item: Item, outerRole: unknown): void {
    const { role, type } = item;
    if (isResult(item)) this.addFields(item, this.toolOf(item));
    else if (role !== undefined) {
      if (role === 'assistant') this.current = undefined;
      this.read(item, 'tool_calls', 'assistant');
      this.read(item, 'content', role);
    } else if (TEXT_BLOCKS.includes(type)) {
      const source = this.sourceOf(outerRole);
      if (source !== undefined) this.addFields(item, source);
    } else if (idOf(item) !== undefined) {
      this.calls.push(item);
      this.current = undefined;
    }
  }

  /** Returns the `source` for text of this role, or undefined if it is out of scope. */
  private sourceOf(role: unknown): string | undefined {
    if (this.scope === 'results' || role === 'assistant') return undefined;
    if (role === 'user') return USER_MESSAGE;
    return this.scope === 'all' ? INSTRUCTIONS : undefined;
  }

  /**
   * Returns the name of a result's tool. Some providers reuse call IDs, so the latest call counts.
   */
  private toolOf(result: Item): string | undefined {
    const id = idOf(result);
    const first = Math.max(this.calls.length - CALLS_SEARCHED_MAX, 0);
    for (let at = this.calls.length - 1; at >= first; at -= 1) {
      const call = this.calls[at] as Item;
      if (idOf(call) === id) return nameOf(call);
    }
    return nameOf(result);
  }

  private add(holder: object, key: string | number, source: string | undefined): void {
    const value = (holder as Item)[key];
    if (typeof value === 'string') this.addInput({ source, text: value, holder, key });
    else if (isRecord(value)) this.addFields(value, source);
    else if (Array.isArray(value)) {
      for (let at = 0; at < value.length; at += 1) this.add(value, at, source);
    }
  }

  /**
   * Adds a block's text fields, and the text of a `document` block, which is under its `source`.
   */
  private addFields(block: Item, source: string | undefined): void {
    for (const key of TEXT_FIELDS) this.add(block, key, source);
    const { source: document } = block;
    if (!isRecord(document)) return;
    this.add(document, document['type'] === 'text' ? 'data' : 'content', source);
  }

  private addInput(input: Input): void {
    if (this.current === undefined) {
      this.current = { inputs: [], offset: 0 };
      this.turns.push(this.current);
    }
    this.offset += input.text.length;
    this.current.offset = this.offset;
    this.current.inputs.push(input);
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
