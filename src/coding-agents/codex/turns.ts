/**
 * Tells whether a user started a turn of Codex, for the gateway's cap per prompt. Each front end
 * has its own names for a user's triggers, so the end of the input decides: a user's turn ends with
 * a message that Codex has not written itself.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isRecord, parseObject } from '#runtime/json.js';
import type { ConversationItem, RequestBody } from '../parts/gateway.js';

export const TURN_HEADER = 'x-codex-turn-metadata';

/** The trigger of an automation that its schedule has started. Its text is the user's own. */
const SCHEDULED = /^automation_\w+_scheduled$/;
const OWN_MESSAGE = /^<(?:codex_internal_context|subagent_notification)[ >]/;
const GOAL_REMINDER = '<codex_internal_context source="goal">';
/** Records that the user has set, changed or resumed the goal. */
const GOAL_CHANGE = '<codex_internal_context source="user_goal">';

/** Parses the metadata that Codex sends about the turn. Empty if there is none. */
export function turnOf(headers: IncomingHttpHeaders): Readonly<Record<string, unknown>> {
  const text = headers[TURN_HEADER];
  return (typeof text === 'string' && parseObject(text)) || {};
}

export function isAutomaticTurn(headers: IncomingHttpHeaders, body: RequestBody): boolean {
  if (!(TURN_HEADER in headers)) return false;
  const { turn_trigger: trigger, request_kind: kind, thread_source: source } = turnOf(headers);
  if (SCHEDULED.test(String(trigger))) return true;
  const input = body.get('input');
  const items = Array.isArray(input) ? input.filter(isRecord) : [];
  if (trigger === 'goal') return !followsGoalChange(items);
  // `/compact` and `/review` have no trigger.
  if (trigger === 'user' || kind === 'compaction' || source === 'subagent') return false;
  const last = items.findLast(({ role }) => role !== 'developer');
  return last?.['type'] === 'agent_message' || OWN_MESSAGE.test(textOf(last));
}

/** Whether the user changed the goal after the previous turn, which may have been denied. */
function followsGoalChange(items: readonly ConversationItem[]): boolean {
  const earlier = textOf(items.at(-1)).startsWith(GOAL_REMINDER) ? items.slice(0, -1) : items;
  const last = earlier.findLast(
    (item) =>
      item['role'] === 'assistant' ||
      [GOAL_REMINDER, GOAL_CHANGE].some((start) => textOf(item).startsWith(start)),
  );
  return textOf(last).startsWith(GOAL_CHANGE);
}

/** Returns the text of a message in the user's role, and an empty string for any other item. */
function textOf({ role, content }: ConversationItem = {}): string {
  const text = role === 'user' && Array.isArray(content) ? content[0]?.text : undefined;
  return typeof text === 'string' ? text : '';
}
