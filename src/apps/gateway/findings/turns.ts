/**
 * Extracts the text that the secret scan reads from a request to Messages, Responses or Chat
 * Completions: everything that the client wrote. A field is read unless it is excused here, so one
 * that an API gains later is not skipped. The model's own output and binary data are excused.
 */
import { INSTRUCTIONS, SETTINGS, USER_MESSAGE } from '#client/secret-findings.js';
import { isRecord } from '#runtime/json.js';
import type { JsonObject } from '../http/json-object.js';
import type { StringPlace } from '../http/json-strings.js';

type Item = Readonly<Record<string, unknown>>;

export interface Input extends StringPlace {
  /**
   * Where the text is from: a tool's name, which is untrusted, `USER_MESSAGE`, `INSTRUCTIONS` or
   * `SETTINGS`.
   */
  readonly source: string | undefined;
  /** Never the encoded data of an image or a file, nor a signature. */
  readonly text: string;
  /** The provider must get this text as it is, so a secret in it can only be reported. */
  readonly isUnchanged: boolean;
  /** The model's call of the tool whose result this is. */
  readonly call: Item | undefined;
  /** What the model wrote between the previous input and this one. */
  precedingOutput?: readonly unknown[];
}

/** What the texts of one message, result or field share. */
type Origin = Pick<Input, 'source' | 'call'>;

/** A result follows its call closely, so only this many of the latest calls are searched. */
const CALLS_SEARCHED_MAX = 128;
/** No secret is shorter, so a list of tiny strings costs no memory. */
const TEXT_LENGTH_MIN = 8;
const FROM_USER: Origin = { source: USER_MESSAGE, call: undefined };
const FROM_INSTRUCTIONS: Origin = { source: INSTRUCTIONS, call: undefined };
const FROM_SETTINGS: Origin = { source: SETTINGS, call: undefined };
/** Providers put the definitions of tools at the start of the prompt. */
const TOOLS_KEY = 'tools';
/** In auto mode, this field has the saved permission rules, which can hold whole commands. */
const RULES_KEY = 'safeguards';
const INSTRUCTION_KEYS = ['system', 'instructions'];
const CONVERSATION_KEYS = ['messages', 'input'];
/** The fields of a client's block that hold its text. A secret in any other is only reported. */
const TEXT_FIELDS = new Set([
  'content',
  'output',
  'text',
  'stdout',
  'stderr',
  'context',
  'title',
  'source',
  'data',
]);
/** As strings, these only identify an item. In a tool's schema, they can be parameters. */
const IDENTIFIERS = new Set('type role id call_id tool_use_id tool_call_id name'.split(' '));
/** These hold images, files and encrypted data. */
const BINARY_FIELDS = new Set(
  'image_url file_data input_audio encrypted_content signature'.split(' '),
);
/** With these, a client gives the provider access to an MCP server on purpose. */
const MCP_ACCESS_FIELDS = new Set(['authorization', 'authorization_token', 'headers']);
/** The `type` of such a server in Responses and in Messages. */
const MCP_SERVER_TYPES: readonly unknown[] = ['mcp', 'url'];
/** In the model's turn, these hold what the provider's tools found, or a summary of other turns. */
const GIVEN_TYPE = /_result$|^compaction$/;
const GIVEN_FIELDS = new Set(['results', 'output', 'outputs', 'citations', 'annotations']);
/** The items of Responses that have no role, and that the model wrote. Tool calls are too. */
const MODEL_ITEMS: readonly unknown[] = ['reasoning', 'compaction'];

/** Returns all texts in the order of the prompt, and then those of the fields outside it. */
export function inputsOf(body: JsonObject): Input[] {
  const reader = new TurnReader();
  for (const key of CONVERSATION_KEYS) reader.read(body.parsed, key, 'user');
  return [...preambleOf(body), ...reader.inputs, ...settingsOf(body)];
}

export function isToolResult({ source }: Input): boolean {
  return source !== USER_MESSAGE && source !== INSTRUCTIONS && source !== SETTINGS;
}

/** Visits the texts in the model's turn. `isOwn` is false for those that it quotes or was given. */
export function forEachOutputText(
  output: unknown,
  visit: (text: string, isOwn: boolean) => void,
  isOwn = true,
): void {
  if (typeof output === 'string') {
    if (output.length >= TEXT_LENGTH_MIN) visit(output, isOwn);
  } else if (Array.isArray(output)) {
    for (const item of output) forEachOutputText(item, visit, isOwn);
  } else if (isRecord(output)) {
    const { type } = output;
    const isGiven = typeof type === 'string' && GIVEN_TYPE.test(type);
    for (const name in output) {
      if (BINARY_FIELDS.has(name)) continue;
      forEachOutputText(output[name], visit, isOwn && !isGiven && !GIVEN_FIELDS.has(name));
    }
  }
}

/** Returns the texts of the tools' definitions and of the system prompt. */
function preambleOf({ parsed }: JsonObject): Input[] {
  const inputs: Input[] = [];
  collect(parsed, TOOLS_KEY, FROM_SETTINGS, 'descriptions', inputs);
  for (const key of INSTRUCTION_KEYS) collect(parsed, key, FROM_INSTRUCTIONS, 'texts', inputs);
  return inputs;
}

/** Returns the texts of all other fields, such as metadata and permission rules. */
function settingsOf({ parsed }: JsonObject): Input[] {
  const inputs: Input[] = [];
  for (const key of Object.keys(parsed)) {
    if (key === TOOLS_KEY || INSTRUCTION_KEYS.includes(key) || CONVERSATION_KEYS.includes(key)) {
      continue;
    }
    collect(parsed, key, FROM_SETTINGS, key === RULES_KEY ? 'all' : 'none', inputs);
  }
  return inputs;
}

/** Which of the strings at or below a value may be changed. */
type Changeable = 'all' | 'texts' | 'descriptions' | 'none';

/** Adds every string at or below `holder[key]` that is not excused to `inputs`. */
function collect(
  holder: object,
  key: string | number,
  origin: Origin,
  changeable: Changeable,
  inputs: Input[],
): void {
  const value = (holder as Item)[key];
  if (typeof value === 'string') {
    if (value.length < TEXT_LENGTH_MIN) return;
    const isUnchanged =
      changeable === 'descriptions' ? key !== 'description' : changeable === 'none';
    inputs.push({
      source: origin.source,
      call: origin.call,
      text: value,
      holder,
      key,
      isUnchanged,
    });
  } else if (Array.isArray(value)) {
    for (let at = 0; at < value.length; at += 1) collect(value, at, origin, changeable, inputs);
  } else if (isRecord(value)) {
    for (const name in value) {
      if (isExcused(value, name)) continue;
      const isOtherField = changeable === 'texts' && !TEXT_FIELDS.has(name);
      collect(value, name, origin, isOtherField ? 'none' : changeable, inputs);
    }
  }
}

function isExcused(holder: Item, name: string): boolean {
  if (IDENTIFIERS.has(name)) return typeof holder[name] === 'string';
  if (MCP_ACCESS_FIELDS.has(name)) return MCP_SERVER_TYPES.includes(holder['type']);
  return BINARY_FIELDS.has(name) || (name === 'data' && holder['type'] === 'base64');
}

/**
 * Walks the messages of all three APIs alike. Tool calls are kept, to tell where a later
 * result is from.
 */
class TurnReader {
  readonly inputs: Input[] = [];
  private readonly calls: Item[] = [];
  /** The model's output since the last input. */
  private output: unknown[] = [];

  /** Reads a message, its content, or a list of either. `role` is that of the enclosing message. */
  read(holder: object, key: string | number, role: unknown): void {
    const value = (holder as Item)[key];
    if (Array.isArray(value)) {
      for (let at = 0; at < value.length; at += 1) this.read(value, at, role);
    } else if (!isRecord(value)) {
      this.addText(holder, key, role);
    } else if (isResult(value)) {
      // A result within the model's turn is from a tool that the provider has called.
      this.add(holder, key, this.originOf(value), role === 'assistant');
    } else if (value['role'] !== undefined) {
      this.readMessage(value);
    } else if (isModelItem(value, role)) {
      if (idOf(value) !== undefined) this.calls.push(value);
      if (value['type'] === 'mcp_call') {
        this.add(value, 'output', { source: nameOf(value), call: undefined }, true);
      }
      this.output.push(value);
    } else {
      this.addText(holder, key, role);
    }
  }

  private readMessage(message: Item): void {
    const { role } = message;
    for (const key in message) {
      if (key === 'tool_calls') this.read(message, key, 'assistant');
      else if (key === 'content') this.read(message, key, role);
      else if (!isExcused(message, key)) this.addText(message, key, role, true);
    }
  }

  private addText(holder: object, key: string | number, role: unknown, isUnchanged = false): void {
    if (role === 'assistant') this.output.push((holder as Item)[key]);
    else this.add(holder, key, role === 'user' ? FROM_USER : FROM_INSTRUCTIONS, isUnchanged);
  }

  /** Finds a result's call. Some providers reuse call IDs, so the latest call counts. */
  private originOf(result: Item): Origin {
    const id = idOf(result);
    const first = Math.max(this.calls.length - CALLS_SEARCHED_MAX, 0);
    for (let at = this.calls.length - 1; at >= first; at -= 1) {
      const call = this.calls[at] as Item;
      if (idOf(call) === id) return { source: nameOf(call), call };
    }
    return { source: nameOf(result), call: undefined };
  }

  private add(holder: object, key: string | number, origin: Origin, isUnchanged: boolean): void {
    const countBefore = this.inputs.length;
    collect(holder, key, origin, isUnchanged ? 'none' : 'texts', this.inputs);
    const first = this.inputs[countBefore];
    if (first === undefined || this.output.length === 0) return;
    first.precedingOutput = this.output;
    this.output = [];
  }
}

/** Whether the model wrote this block or item, which has no role of its own. */
function isModelItem({ type }: Item, outerRole: unknown): boolean {
  const isCall = typeof type === 'string' && /(?:_call|tool_use)$/.test(type);
  return outerRole === 'assistant' || isCall || MODEL_ITEMS.includes(type);
}

function isResult({ role, type }: Item): boolean {
  if (role === 'tool' || role === 'function') return true;
  return typeof type === 'string' && /^(?:mcp_)?tool_result$|_call_output$/.test(type);
}

function idOf(item: Item): unknown {
  return item['tool_use_id'] ?? item['call_id'] ?? item['tool_call_id'] ?? item['id'];
}

function nameOf(item: Item): string | undefined {
  const name = isRecord(item['function']) ? item['function']['name'] : item['name'];
  return typeof name === 'string' ? name : undefined;
}
