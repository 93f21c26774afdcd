/**
 * Finds what a request contains besides text: media, stored context and provider-run tools. Both
 * lists name what is known to be harmless, so that a provider's new feature fails closed.
 */
import { isRecord } from '../../runtime/is-record.js';
import type { JsonObject } from '../http/json-object.js';

/** Content whose tokens are all in the request's bytes. */
const INLINE = new Set([
  ...['text', 'input_text', 'output_text', 'reasoning_text', 'refusal', 'message'],
  ...['tool_use', 'tool_result', 'tool_reference', 'thinking', 'redacted_thinking'],
  ...['function_call', 'function_call_output', 'custom_tool_call', 'custom_tool_call_output'],
  ...['local_shell_call', 'local_shell_call_output', 'shell_call', 'shell_call_output'],
  ...['apply_patch_call', 'apply_patch_call_output', 'additional_tools'],
]);
/** Tools that the client runs, without the date that versions them. */
const CLIENT_TOOLS = new Set([
  ...['function', 'custom', 'namespace', 'local_shell', 'apply_patch', 'computer_use_preview'],
  ...['computer', 'computer_toolset', 'browser_toolset', 'bash', 'text_editor', 'memory', 'wait'],
]);
/** Request fields that refer to input stored at the provider. */
const STORED_CONTEXT = ['previous_response_id', 'conversation', 'prompt', 'container', 'thread'];
/** Request fields that enable a provider-run tool, and that tool's name. */
const TOOL_FIELDS = [
  ['mcp_servers', 'mcp_servers'],
  ['web_search_options', 'web_search'],
] as const;
const VERSION_SUFFIX = /_\d{4}_?\d\d_?\d\d$/;

export interface Content {
  /** The request's size does not bound its input tokens. */
  isUnbounded: boolean;
  hasAudio: boolean;
  /** By name, without a version. */
  readonly providerTools: Set<string>;
}

/** Linear in the number of messages and parts. */
export function inspectContent(body: JsonObject): Content {
  const modalities = body.get('modalities');
  const content = {
    isUnbounded: STORED_CONTEXT.some((key) => body.get(key) !== undefined),
    hasAudio: body.get('audio') !== undefined || listOf(modalities).includes('audio'),
    providerTools: new Set<string>(),
  };
  for (const key of ['messages', 'input', 'system']) visitParts(body.get(key), content);
  visitTools(body.get('tools'), content);
  for (const [key, tool] of TOOL_FIELDS) {
    if (listOf(body.get(key)).length > 0) content.providerTools.add(tool);
  }
  // Their results become input.
  if (content.providerTools.size > 0) content.isUnbounded = true;
  return content;
}

/** The name under which `providerTools` lists a tool type. */
export function toolName(type: string): string {
  const name = type.replace(VERSION_SUFFIX, '');
  return name === 'mcp_toolset' ? 'mcp_servers' : name;
}

function visitParts(parts: unknown, content: Content): void {
  if (typeof parts !== 'object') return;
  for (const part of listOf(parts)) {
    if (!isRecord(part)) continue;
    const { type, role, audio } = part;
    if (isRecord(audio) || (typeof type === 'string' && type.includes('audio'))) {
      content.hasAudio = true;
    }
    const isInline =
      type === undefined || type === null
        ? role !== undefined
        : INLINE.has(type as string) || (type === 'reasoning' && !!part['encrypted_content']);
    if (!isInline) content.isUnbounded = true;
    visitParts(part['content'], content);
    visitParts(part['output'], content);
    visitTools(part['tools'], content);
  }
}

function visitTools(tools: unknown, content: Content): void {
  for (const tool of listOf(tools)) {
    if (!isRecord(tool)) continue;
    const name = providerToolName(tool);
    if (name !== undefined) content.providerTools.add(name);
    visitTools(tool['tools'], content);
  }
}

function providerToolName(tool: Readonly<Record<string, unknown>>): string | undefined {
  const { type, environment, execution } = tool;
  // Anthropic's own tools need no type. Gemini's provider-run tools have only a key of their own.
  if (type === undefined || type === null) {
    return 'name' in tool || 'function' in tool ? undefined : (Object.keys(tool)[0] ?? 'unnamed');
  }
  const name = typeof type === 'string' ? toolName(type) : 'unnamed';
  if (name === 'shell' && (!isRecord(environment) || environment['type'] === 'local')) return;
  if (name === 'tool_search' && execution === 'client') return;
  return CLIENT_TOOLS.has(name) ? undefined : name;
}

function listOf(value: unknown): readonly unknown[] {
  if (value === undefined || value === null) return [];
  return Array.isArray(value) ? value : [value];
}
