/**
 * Claude Code wakes its main agent with a new prompt ID whenever a background task ends, and runs
 * sub-agents in the background by default. A loop that starts one after another would never reach a
 * cap, so such a turn counts toward the session's last real prompt.
 */
import { RecentMap } from '../../runtime/collections/recent-map.js';
import { isRecord } from '../../runtime/json.js';
import type { JsonObject } from '../http/json-object.js';

/** About 5 MB each. Only running prompts and their sessions need an entry. */
const ENTRIES_MAX = 20_000;
const WAKE_UP = /^(?:<system-reminder>\s*\[SYSTEM NOTIFICATION|<task-notification>)/;

export class PromptChains {
  /** The prompt that each ID counts toward. */
  private readonly roots = new RecentMap<string, string>(ENTRIES_MAX);
  private readonly lastBySession = new RecentMap<string, string>(ENTRIES_MAX);

  /** `session` must include the caller. Only the first call with an ID reads `body`. */
  rootOf(session: string, id: string, body: JsonObject): string {
    const key = `${session}\n${id}`;
    let root = this.roots.get(key);
    if (root === undefined) {
      root = (isWakeUp(body) ? this.lastBySession.get(session) : undefined) ?? id;
      this.lastBySession.set(session, root);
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
