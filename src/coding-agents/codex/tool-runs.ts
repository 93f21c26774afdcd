/**
 * Finds the tools that Codex has run, in its model calls and in its transcripts. Each of them
 * should also have run the hook.
 */
import { isRecord } from '#runtime/json.js';
import type { ConversationItem } from '../parts/gateway.js';
import type { Transcripts } from '../parts/setup.js';

const HOOKED_TOOLS = /^(?:exec_command|shell_command|apply_patch)$/;
/** The `exec` tool runs JavaScript, which may call the hooked tools. */
const HOOKED_SCRIPT = /\btools\.(?:exec_command|apply_patch)\(/;
/** Codex marks no errors, so its successes are recognized by their text. */
const SUCCESS = /^(?:Chunk ID: |Exit code: 0|Script completed)/;
/** Bounds the search in one tool result. */
const OUTPUT_PARTS_MAX = 128;

export function runsHook(name: string, input: unknown): boolean {
  if (name !== 'exec') return HOOKED_TOOLS.test(name);
  return typeof input === 'string' && HOOKED_SCRIPT.test(input);
}

export function hasSucceeded({ type, output }: ConversationItem): boolean {
  if (type === 'tool_result') return false;
  const items = Array.isArray(output) ? output.slice(-OUTPUT_PARTS_MAX).filter(isRecord) : [];
  const parts = typeof output === 'string' ? [output] : items.map(({ text }) => text);
  const texts = parts.filter((text) => typeof text === 'string');
  // A script can catch a hook's denial and complete.
  const wasBlocked = texts.some((text) => text.includes('blocked by PreToolUse hook'));
  return SUCCESS.test(texts[0] ?? '') && !wasBlocked;
}

export const transcripts: Transcripts = {
  folder: 'sessions',
  read({ payload }) {
    const item = isRecord(payload) ? payload : {};
    const { cwd, type, name, input, call_id: id } = item;
    const isCall = typeof name === 'string' && runsHook(name, input);
    const hasRun = String(type).endsWith('_call_output') && hasSucceeded(item);
    return {
      directory: typeof cwd === 'string' ? cwd : undefined,
      calls: isCall ? [{ id: String(id), isScript: name === 'exec' }] : [],
      ran: hasRun ? [String(id)] : [],
    };
  },
};
