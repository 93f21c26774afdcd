/**
 * Reads the prompt ID, under which a coding agent groups the calls that one message of its user
 * causes. Budgets with `per: prompt` are charged to it.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { ALL_GATEWAY_PARTS } from '#coding-agents/registry/gateway.js';

const LENGTH_MAX = 128;
const PROMPT_ID = new RegExp(`^[!-~]{1,${LENGTH_MAX}}$`);

/** Returns the ID if it is valid. It is untrusted, so combine it with the caller in any key. */
export function promptIdOf(headers: IncomingHttpHeaders): string | undefined {
  let id: unknown = headers['x-halo-prompt'];
  for (const part of ALL_GATEWAY_PARTS) id ??= part.promptIdOf(headers);
  return typeof id === 'string' && PROMPT_ID.test(id) ? id : undefined;
}

/** Derives a valid prompt ID from other text, for a call that has none. */
export function promptIdFrom(text: string): string {
  return text.slice(0, LENGTH_MAX).replaceAll(/[^!-~]/g, '_');
}
