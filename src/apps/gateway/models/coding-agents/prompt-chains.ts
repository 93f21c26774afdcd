/**
 * A budget with `per: prompt` caps all model calls that one message of the user (a prompt) causes.
 * This file finds the prompt that a call counts toward, which is called its root.
 *
 * Usually the root is the prompt ID that the client sends. But coding agents also start turns
 * without a message of the user, with a new prompt ID or with none, for example when another agent
 * sends a message. If each got a fresh cap, a loop of them would never be stopped. So such a turn
 * counts toward the session's last prompt.
 */
import type { IncomingMessage } from 'node:http';
import type { CallWithoutPromptId, RequestBody } from '#coding-agents/parts/gateway.js';
import { ALL_GATEWAY_PARTS } from '#coding-agents/registry/gateway.js';
import { RecentMap } from '#runtime/collections/recent-map.js';
import { clientOf } from '../../calls/call-origin.js';
import { clientSession } from '../../http/client-session.js';
import { adapterOf } from '../../http/coding-agents.js';
import { promptIdFrom, promptIdOf } from '../../http/prompt-id.js';

/** The size of each map: about 5 MB. Only running prompts and their sessions need an entry. */
const ENTRIES_MAX = 20_000;

interface LastPrompt {
  readonly root: string;
  /** Whether the client has sent a prompt ID in this session, and so names its user's messages. */
  readonly hasIds: boolean;
}

export class PromptChains {
  /** By session and ID, the root that was found at that ID's first call. */
  private readonly roots = new RecentMap<string, string>(ENTRIES_MAX);
  private readonly lastBySession = new RecentMap<string, LastPrompt>(ENTRIES_MAX);

  /**
   * Returns the call's root, or undefined if no cap applies. Only an ID's first call reads `body`.
   */
  rootOf(caller: string, request: IncomingMessage, body: RequestBody): string | undefined {
    const { headers } = request;
    const sessionId = clientSession(request);
    // The key has the client's version: another one can resume the session, and send no prompt IDs.
    const session = `${caller}\n${sessionId}\n${clientOf(request)}`;
    const id = promptIdOf(headers);
    if (id === undefined) {
      const call = sessionId && adapterOf(request)?.causeOf?.(headers, body);
      return call ? this.rootWithoutId(call, session, sessionId) : undefined;
    }
    return this.cached(session, id, () => {
      const isAutomatic = ALL_GATEWAY_PARTS.some((part) => part.isAutomaticTurn(headers, body));
      const root = (isAutomatic ? this.lastBySession.get(session)?.root : undefined) ?? id;
      // A side thread runs next to the main conversation, and does not replace its last prompt.
      const isAside = ALL_GATEWAY_PARTS.some((part) => part.isSideThread?.(headers));
      if (isAutomatic || !isAside) this.lastBySession.set(session, { root, hasIds: true });
      return root;
    });
  }

  /**
   * Finds the root of a call without a prompt ID. The agent's adapter has classified the call by
   * its body; `CallWithoutPromptId` describes each origin.
   */
  private rootWithoutId(
    call: CallWithoutPromptId,
    session: string,
    sessionId: string,
  ): string | undefined {
    const last = this.lastBySession.get(session);
    const setLast = (root: string): string => {
      this.lastBySession.set(session, { root, hasIds: last?.hasIds ?? false });
      return root;
    };
    switch (call.origin) {
      case 'user':
        return setLast(promptIdFrom(`${call.id}.${sessionId}`));
      case 'command':
        // The user or the model may have started the command. The user's must work even if the last
        // prompt has reached its cap, but the model must not get a fresh cap for each of its own.
        // So all commands after one prompt share a second cap.
        return this.cached(session, promptIdFrom(call.id), () =>
          promptIdFrom(`commands.${last?.root ?? call.id}`),
        );
      case 'delegation':
        return this.cached(session, promptIdFrom(call.id), () => {
          const ofParent = this.roots.get(`${session}\n${promptIdFrom(call.parent)}`);
          return ofParent ?? last?.root ?? promptIdFrom(call.id);
        });
      case 'teammate':
        // A teammate in a session of its own has no earlier prompt.
        return setLast(last?.root ?? promptIdFrom(`${call.id}.${sessionId}`));
      case 'results': {
        const id = promptIdFrom(`${call.id}.${sessionId}`);
        const first = this.cached(session, promptIdFrom(`results.${call.turn}`), () => id);
        // If the ID has changed within the turn, the user has added a message: a new prompt.
        return id === first ? last?.root : setLast(id);
      }
      case 'continuation':
        return last?.root;
      case 'unknown':
        // A client that sends prompt IDs would have sent one for the user's message. For any other
        // client, this may be a new prompt that cannot be identified, so no cap applies.
        if (last?.hasIds) return setLast(last.root);
        this.lastBySession.delete(session);
        return undefined;
    }
  }

  private cached(session: string, id: string, findRoot: () => string): string {
    const key = `${session}\n${id}`;
    const root = this.roots.get(key) ?? findRoot();
    this.roots.set(key, root);
    return root;
  }
}
