/** Reads the tool results of a request to Messages, Responses or Chat Completions. */
import { isRecord } from '#runtime/json.js';
import type { JsonObject } from '../http/json-object.js';

type Item = Readonly<Record<string, unknown>>;

export interface ToolResult {
  /** The ID of the tool call. Empty for Chat Completions' older `function` messages. */
  readonly id: string;
  /** Without images, files and signatures. */
  readonly texts: readonly string[];
}

/** The fields in which results and their blocks have text, or further blocks. */
const TEXT_FIELDS = ['content', 'output', 'text', 'stdout', 'stderr'];

/**
 * Calls `visit` for each result, newest first, until it returns false. Returns the names of the
 * tools that the items visited so far have called, by ID.
 */
export function visitResults(
  body: JsonObject,
  visit: (result: ToolResult) => boolean,
): Map<string, string> {
  const tools = new Map<string, string>();
  const visitItem = (item: Item): boolean => {
    const { type, role, content, tool_calls: calls } = item;
    const id = item['tool_use_id'] ?? item['call_id'] ?? item['tool_call_id'] ?? item['id'] ?? '';
    const name = isRecord(item['function']) ? item['function']['name'] : item['name'];
    if (typeof id !== 'string') return true;
    if (typeof name === 'string') tools.set(id, name);
    const isResult =
      role === 'tool' ||
      role === 'function' ||
      (typeof type === 'string' && (type === 'tool_result' || type.endsWith('_call_output')));
    return isResult ? visit({ id, texts: textsOf(item) }) : visitAll(calls) && visitAll(content);
  };
  const visitAll = (list: unknown): boolean =>
    !Array.isArray(list) || list.findLastIndex((item) => isRecord(item) && !visitItem(item)) < 0;
  visitAll(body.get('messages') ?? body.get('input'));
  return tools;
}

function textsOf(value: unknown, texts: string[] = []): string[] {
  if (typeof value === 'string') texts.push(value);
  else if (Array.isArray(value)) for (const block of value) textsOf(block, texts);
  else if (isRecord(value)) {
    for (const field of TEXT_FIELDS) textsOf(value[field], texts);
    const { source } = value;
    if (isRecord(source) && source['type'] === 'text') textsOf(source['data'], texts);
  }
  return texts;
}
