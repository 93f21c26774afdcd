/**
 * The repositories of each user's latest sessions, for clients whose model calls name none. One
 * document per user bounds what a client can store by inventing session IDs.
 */

import { fromJson } from '#runtime/json.js';
import { DAY_MS } from '#runtime/time/units.js';
import { documentName, type Store } from '#storage/store.js';
import type { SessionRepository } from '../contract.js';

export const SESSIONS_KIND = 'call-sessions';
/** Far more than a user runs at a time. Every prompt renews its session's entry. */
const SESSIONS_MAX = 50;
/** As long as a gateway retries its records. */
const KEPT_MS = 7 * DAY_MS;

/** Newest last. */
type Sessions = [session: string, repository: string][];

export class SessionRepositories {
  constructor(private readonly store: Store) {}

  async set({ user, session, repository }: SessionRepository): Promise<null> {
    const row = { kind: SESSIONS_KIND, id: user };
    const work = { streams: [], position: await this.store.position(), rows: [row] };
    await this.store.commit(work, ({ documents, storeTimeMs, fill = 0 }) => {
      const stored = documents.get(documentName(row))?.body;
      if (stored === undefined && (repository === undefined || fill >= 1)) return {};
      const sessions = (fromJson(stored ?? '[]') as Sessions).filter(([id]) => id !== session);
      if (repository !== undefined) sessions.push([session, repository]);
      const body = JSON.stringify(sessions.slice(-SESSIONS_MAX));
      return { documents: [{ op: 'put', ...row, body, expiresAtMs: storeTimeMs + KEPT_MS }] };
    });
    return null;
  }

  /** By user, and then by session. */
  async of(users: ReadonlySet<string>): Promise<Map<string, Map<string, string>>> {
    if (users.size === 0) return new Map();
    const found = await this.store.documents([...users].map((id) => ({ kind: SESSIONS_KIND, id })));
    return new Map(found.map(({ id, body }) => [id, new Map(fromJson(body) as Sessions)]));
  }
}
