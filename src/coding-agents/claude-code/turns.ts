/**
 * Tells who started a turn of Claude Code, so that the gateway's cap per prompt charges each model
 * call to the right prompt.
 *
 * Nothing marks a user's own text. But Claude Code gives a prompt ID to each message that a user
 * types, and *frames* every message from another source, which means that it adds a recognizable
 * prefix.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isRecord } from '#runtime/json.js';
import type { CallWithoutPromptId, RequestBody } from '../parts/gateway.js';

/**
 * Marks the user agent of a turn from `/loop` or `ScheduleWakeup`, whose text looks like a user's.
 */
const WORKLOAD = /\bworkload\/cron\b/;
/** The beginnings of messages from background tasks, sessions, teammates and plugins. */
const FRAMES = [
  /^(?:<system-reminder>\s*)?\[(?:SYSTEM NOTIFICATION|[A-Z -]{1,80}NOT USER INPUT\])/,
  /^<(?:task-notification|cross-session-message|teammate-message)[ >]/,
  /^(?:Another Claude session|A peer session|The coordinator|The \S+ plugin) sent a message.*:\n/,
];
const TEAMMATE_FRAME = '<teammate-message';
/** A user's `@name` message has a teammate's frame. */
const FROM_USER = '<teammate-message teammate_id="user"';
const INTERRUPTION = '[Request interrupted by user';
/** The output of a slash command, which precedes the next message in the same turn. */
const COMMAND_OUTPUT = '<local-command-stdout>';
/** What Claude Code adds to a teammate's conversation without a frame. */
const INSERTED = /^(?:\w+ hook feedback:|Base directory for this skill:|Output token limit hit)/;
/**
 * The request classes of titles, `/btw`, `/recap` and compaction. Users start many of these, and
 * none can loop.
 */
const SINGLE_CLASSES: readonly unknown[] = ['auxiliary', 'compaction'];

/** Whether a turn with a new prompt ID began without a message from the user. */
export function isAutomaticTurn(headers: IncomingHttpHeaders, body: RequestBody): boolean {
  if (WORKLOAD.test(headers['user-agent'] ?? '')) return true;
  const texts = lastTexts(body);
  // A command such as `/code-review` runs in the background, and its result starts the turn.
  return isFramed(texts.at(-1)) && !texts.at(-2)?.startsWith(COMMAND_OUTPUT);
}

/** Returns what has caused a call without a prompt ID, or undefined if no cap applies to it. */
export function causeOf(
  headers: IncomingHttpHeaders,
  body: RequestBody,
): CallWithoutPromptId | undefined {
  const { 'x-claude-code-request-class': kind, 'x-claude-code-agent-id': agent } = headers;
  // The variable that turns off the class also turns off prompt IDs.
  if (kind === undefined || SINGLE_CLASSES.includes(kind)) return undefined;
  if (typeof agent === 'string' && headers['x-claude-code-agent-type'] !== 'teammate') {
    const parent = headers['x-claude-code-parent-agent-id'];
    if (typeof parent === 'string') return { origin: 'delegation', id: agent, parent };
    return { origin: 'command', id: agent };
  }
  const texts = lastTexts(body);
  const last = texts.at(-1);
  // The message's position identifies it, also in a retry.
  const id = `${messagesOf(body).length}.${texts.length}.${agent ?? 'lead'}`;
  const turn = agent === undefined ? undefined : firstResultId(body);
  const isFromUser = last?.startsWith(FROM_USER) || texts.at(-2)?.startsWith(INTERRUPTION);
  if (turn !== undefined && !isFromUser) {
    return { origin: 'results', turn, id: `${texts.filter(mayBeTyped).length}.${turn}` };
  }
  if (isFramed(last)) {
    return last?.includes(TEAMMATE_FRAME) ? { origin: 'teammate', id } : { origin: 'continuation' };
  }
  if (agent === undefined) return { origin: last === undefined ? 'continuation' : 'unknown' };
  const isTyped = mayBeTyped(last) && !('x-claude-code-context-compacted' in headers);
  return isTyped ? { origin: 'user', id } : { origin: 'continuation' };
}

function mayBeTyped(text: string | undefined): boolean {
  return text !== undefined && !isFramed(text) && !INSERTED.test(text);
}

function firstResultId(body: RequestBody): string | undefined {
  const content = lastContent(body);
  const id: unknown = Array.isArray(content) ? content[0]?.tool_use_id : undefined;
  return typeof id === 'string' ? id : undefined;
}

function isFramed(text = ''): boolean {
  return !text.startsWith(FROM_USER) && FRAMES.some((frame) => frame.test(text));
}

function messagesOf(body: RequestBody): readonly unknown[] {
  const messages = body.get('messages');
  return Array.isArray(messages) ? messages : [];
}

function lastContent(body: RequestBody): unknown {
  const turn = messagesOf(body).findLast((one) => isRecord(one) && one['role'] === 'user');
  return isRecord(turn) ? turn['content'] : undefined;
}

/**
 * Returns the texts of the last user turn, without its reminders. A block without text is
 * undefined. After a denied call, the next message joins the same turn, so only the last block is
 * new.
 */
function lastTexts(body: RequestBody): (string | undefined)[] {
  const content = lastContent(body);
  const blocks: unknown[] = Array.isArray(content) ? content.map((one) => one?.text) : [content];
  return blocks
    .map((text) => (typeof text === 'string' ? text : undefined))
    .filter((text = '') => isFramed(text) || !isReminder(text));
}

function isReminder(text: string): boolean {
  return text.startsWith('<system-reminder>') && text.trimEnd().endsWith('</system-reminder>');
}
