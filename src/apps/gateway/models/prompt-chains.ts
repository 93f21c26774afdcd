/**
 * Both clients start turns without a message of the user, each with a new prompt ID: Claude Code
 * when a background task or sub-agent ends, and Codex while it pursues a goal. A loop of these
 * would never reach a cap, so such a turn counts toward the session's last real prompt.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { RecentMap } from '#runtime/collections/recent-map.js';
import { isRecord } from '#runtime/json.js';
import type { JsonObject } from '../http/json-object.js';
import { codexTurnOf } from '../http/prompt-id.js';

/** About 5 MB each. Only running prompts and their sessions need an entry. */
const ENTRIES_MAX = 20_000;
const WAKE_UP = /^(?:<system-reminder>\s*\[SYSTEM NOTIFICATION|<task-notification>)/;

export class PromptChains {
  /** The prompt that each ID counts toward. */
  private readonly roots = new RecentMap<string, string>(ENTRIES_MAX);
  private readonly lastBySession = new RecentMap<string, string>(ENTRIES_MAX);

  /** `session` must include the caller. Only the first call with an ID reads `body`. */
  rootOf(session: string, id: string, body: JsonObject, headers: IncomingHttpHeaders = {}): string {
    const key = `${session}\n${id}`;
    let root = this.roots.get(key);
    if (root === undefined) {
      const { turn_trigger: trigger, thread_source: source = 'user' } = codexTurnOf(headers) ?? {};
      const isAutomatic = trigger === 'goal' || isWakeUp(body);
      root = (isAutomatic ? this.lastBySession.get(session) : undefined) ?? id;
      // Codex's own threads, such as the one that names a session, are no message of the user.
      if (isAutomatic || source === 'user') this.lastBySession.set(session, root);
    }
    this.roots.set(key, root);
    return root;
  }
}

/** After a denied wake-up, the user's next message follows it in the same turn, and comes last. */
function isWakeUp(body: JsonObject): boolean {
  const messages = body.get('messages');
  const turn = Array.isArray(messages) && messages.findLast((one) => one?.role === 'user');
  const content = isRecord(turn) ? turn['content'] : undefined;
  const last = Array.isArray(content) ? content.at(-1)?.text : content;
  return typeof last === 'string' && WAKE_UP.test(last);
}
