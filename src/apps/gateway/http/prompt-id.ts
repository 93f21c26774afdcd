/** The ID under which a coding agent groups the calls that one message of its user causes. */
import type { IncomingHttpHeaders } from 'node:http';
import { ALL_GATEWAY_PARTS } from '#coding-agents/registry/gateway.js';

const LENGTH_MAX = 128;
const PROMPT_ID = new RegExp(`^[!-~]{1,${LENGTH_MAX}}$`);

/** Untrusted, so combine it with the caller wherever it is a key. Visible ASCII, or undefined. */
export function promptIdOf(headers: IncomingHttpHeaders): string | undefined {
  let id: unknown = headers['x-halo-prompt'];
  for (const part of ALL_GATEWAY_PARTS) id ??= part.promptIdOf(headers);
  return typeof id === 'string' && PROMPT_ID.test(id) ? id : undefined;
}

/** A valid prompt ID that the gateway derives from other text, for a call that has none. */
export function promptIdFrom(text: string): string {
  return text.slice(0, LENGTH_MAX).replaceAll(/[^!-~]/g, '_');
}
