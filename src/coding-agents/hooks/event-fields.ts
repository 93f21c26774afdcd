/** Validates the event of a tool call, in the same way for `halod` and the server. */
import type { JsonObject } from '#audit/format/canonical-json.js';
import { isRecord } from '#runtime/json.js';
import type { CodingAgent } from '../names.js';
import type { HookEvent } from '../parts/hook.js';
import { type LocalCall, UnusableCall } from './actions.js';
import { toolId } from './tool-calls.js';

/** The limit is large, because the event for a file write includes the file's whole content. */
export const HOOK_EVENT_BYTES_MAX = 16 * 1024 * 1024;
/** The server's limit for arguments. */
const CALL_BYTES_MAX = 1024 * 1024;

/** A tool call, as the server decides it. */
export interface ReportedCall extends LocalCall {
  readonly agent: CodingAgent;
  readonly session: string;
  readonly tool: string;
  readonly directory: string;
  readonly project: string;
  readonly canConfirm: boolean;
}

export interface EventFields {
  readonly tool: string;
  readonly session: string;
  readonly directory: string;
  readonly input: JsonObject;
}

/**
 * Returns the event's required fields, or throws `UnusableCall`. `isAbsolute` is that of the
 * device's platform.
 */
export function fieldsOf(event: HookEvent, isAbsolute: (path: string) => boolean): EventFields {
  const field = (key: string): string => {
    const value = event[key];
    if (typeof value === 'string' && value !== '') return value;
    throw new UnusableCall(`the event has no ${key}`);
  };
  const tool = field('tool_name');
  const session = field('session_id');
  const directory = field('cwd');
  if (!isAbsolute(directory)) throw new UnusableCall('the event’s cwd is not an absolute path');
  const sent = event['tool_input'];
  if (sent === undefined) throw new UnusableCall('the event has no tool_input');
  // A free-form tool has text as its input, instead of an object.
  const input = (isRecord(sent) ? sent : { input: sent }) as JsonObject;
  return { tool, session, directory, input };
}

/** Throws `UnusableCall` if the server would reject the call for its size. */
export function requireWithinLimit(call: LocalCall): void {
  if (Buffer.byteLength(JSON.stringify(call)) <= CALL_BYTES_MAX) return;
  throw new UnusableCall('its arguments are larger than 1 MiB');
}

/** Stands in for an event that cannot be read, so that the server can still apply a kill. */
export function unreadableCall(client: CodingAgent, home: string): ReportedCall {
  const tool = 'unreadable_event';
  return {
    actions: [{ action: 'tool:call', resource: toolId(client, tool) }],
    arguments: {},
    agent: client,
    session: 'unknown',
    tool,
    directory: home,
    project: home,
    canConfirm: false,
  };
}
