/** The ID under which a coding agent groups the calls that one message of its user causes. */
import type { IncomingHttpHeaders } from 'node:http';
import { parseObject } from '#runtime/json.js';

const PROMPT_ID = /^[!-~]{1,128}$/;

/** Untrusted, so combine it with the caller wherever it is a key. Visible ASCII, or undefined. */
export function promptIdOf(headers: IncomingHttpHeaders): string | undefined {
  const id =
    headers['x-halo-prompt'] ?? headers['x-claude-code-prompt-id'] ?? codexPromptId(headers);
  return typeof id === 'string' && PROMPT_ID.test(id) ? id : undefined;
}

export function codexTurnOf(
  headers: IncomingHttpHeaders,
): Readonly<Record<string, unknown>> | undefined {
  const text = headers['x-codex-turn-metadata'];
  return typeof text === 'string' ? parseObject(text) : undefined;
}

/** A sub-agent has turns of its own, whose root is the turn of the user's message. */
function codexPromptId(headers: IncomingHttpHeaders): unknown {
  const turn = codexTurnOf(headers);
  return turn?.['root_turn_id'] ?? turn?.['turn_id'];
}
