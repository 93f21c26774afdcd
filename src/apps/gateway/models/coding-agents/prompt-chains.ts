/**
 * Coding agents start turns without a message of the user, each with a new prompt ID, for example
 * when a background task ends. A loop of these would never reach a cap, so such a turn counts
 * toward the session's last real prompt.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { ALL_GATEWAY_PARTS } from '#coding-agents/registry/gateway.js';
import { RecentMap } from '#runtime/collections/recent-map.js';
import type { JsonObject } from '../../http/json-object.js';

/** About 5 MB each. Only running prompts and their sessions need an entry. */
const ENTRIES_MAX = 20_000;

export class PromptChains {
  /** The prompt that each ID counts toward. */
  private readonly roots = new RecentMap<string, string>(ENTRIES_MAX);
  private readonly lastBySession = new RecentMap<string, string>(ENTRIES_MAX);

  /** `session` must include the caller. Only the first call with an ID reads `body`. */
  rootOf(session: string, id: string, body: JsonObject, headers: IncomingHttpHeaders = {}): string {
    const key = `${session}\n${id}`;
    let root = this.roots.get(key);
    if (root === undefined) {
      const isAutomatic = ALL_GATEWAY_PARTS.some((part) => part.isAutomaticTurn(headers, body));
      root = (isAutomatic ? this.lastBySession.get(session) : undefined) ?? id;
      const isAside = ALL_GATEWAY_PARTS.some((part) => part.isSideThread?.(headers));
      if (isAutomatic || !isAside) this.lastBySession.set(session, root);
    }
    this.roots.set(key, root);
    return root;
  }
}
