/**
 * The writes of the connections actor. A connection is a user’s OAuth login at an MCP server. Each
 * write runs under the lock of the documents that it uses.
 *
 * - Connecting: `register` stores an OAuth client, `begin` stores an attempt, `resume` consumes it
 *   at the callback, and `connect` stores the tokens.
 * - Refreshing: `claim` gives one thread a short lease on the refresh token. `refreshed` stores the
 *   new tokens, and `release` gives up the claim after a failure.
 * - Ending: `disconnect` and `purge` delete connections, and `end` drops tokens that no longer
 *   work.
 *
 * `sealed` is an encrypted value, and `reseal` replaces it after a key rotation. A "revision" is an
 * ID that changes with the tokens, so that a late write cannot affect newer ones.
 */

import type { Party } from '#audit/format/event.js';
import { fromJson } from '#runtime/json.js';
import { problemError } from '#runtime/problem.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { Writes } from '#storage/writes/actor-parts.js';
import { SERVER, userParty } from '#storage/writes/audit-event-kinds.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { directoryProblems } from '../directory/problems.js';
import { userIn } from '../directory/views/state.js';
import type {
  AtRevision,
  Attempt,
  Connect,
  ConnectionKey,
  connections,
  NewClaim,
  NewTokens,
  Refreshed,
  StoredConnection,
} from './contract.js';
import { attemptKey, type ConnectionsState, clientKey, connectionsIn, userKey } from './state.js';

/** How long a claim to refresh lasts: longer than a refresh, with time to store its result. */
export const CLAIM_MS = 20_000;
/** After a storage outage, the holder of an expired claim gets this long to store its result. */
export const OVERDUE_MS = 3_000;
/** The pause after a failed refresh, so that not every call reaches an unavailable server. */
export const PAUSE_MS = 3_000;
/** An access token is replaced this early, so that it does not expire on its way to the server. */
const REFRESH_MARGIN_MS = 60_000;
/** How long an attempt to connect lasts: enough to sign in with multi-factor authentication. */
const ATTEMPT_MS = 10 * 60_000;
/**
 * How long new connections reuse a registered client. Servers delete clients without notice, and
 * limit how often an address can register. Each connection keeps its own copy.
 */
const REGISTRATION_MS = DAY_MS;

export interface Draft {
  readonly state: ConnectionsState;
  readonly unit: OpenUnitOfWork;
}

const ofUser = ({ user }: { readonly user: string }) => [userKey(user)];
const ofAttempt = (key: ConnectionKey) => [attemptKey(key)];

export const WRITES: Writes<typeof connections, Draft> = {
  register: {
    rows: ({ id }) => [clientKey(id)],
    decide: ({ unit }, { id, sealed }) => {
      if (sealed === null) unit.deleteDocument(clientKey(id));
      else unit.putDocument(clientKey(id), JSON.stringify(sealed), unit.nowMs + REGISTRATION_MS);
      return null;
    },
  },
  begin: { rows: ofAttempt, decide: begin },
  resume: { rows: ofAttempt, decide: resume },
  connect: { rows: ofUser, decide: connect },
  disconnect: {
    rows: ofUser,
    decide: (draft, { by, ...key }) => {
      const found = find(draft, key);
      if (found !== undefined) remove(draft, found, by, 'disconnected');
      return found ?? null;
    },
  },
  purge: {
    rows: ofUser,
    decide: (draft, { user }) => {
      const ended = connectionsOf(draft, user).filter((one) => draft.state.isEnded(one));
      for (const one of ended) remove(draft, one, SERVER, 'deprovisioned');
      return ended;
    },
  },
  claim: { rows: ofUser, decide: claim },
  release: {
    rows: ofUser,
    decide: (draft, { claim: id, reason, isRejected, ...key }) => {
      const found = findAtRevision(draft, key);
      if (found?.claim?.id !== id) return null;
      const pause = reason === null ? undefined : { untilMs: draft.unit.nowMs + PAUSE_MS, reason };
      const rejection = isRejected && reason ? { revision: key.revision, reason } : found.rejection;
      put(draft, { ...found, claim: undefined, pause, rejection });
      return null;
    },
  },
  refreshed: { rows: ofUser, decide: refreshed },
  end: {
    rows: ofUser,
    decide: (draft, { cause, ...key }) => {
      const found = findAtRevision(draft, key);
      if (found === undefined) return null;
      recordEnd(draft, found, SERVER, cause);
      put(draft, {
        ...found,
        sealed: null,
        claim: undefined,
        pause: undefined,
        rejection: undefined,
      });
      return null;
    },
  },
  reseal: {
    rows: ofUser,
    decide: (draft, { sealed, ...key }) => {
      const found = findAtRevision(draft, key);
      if (found !== undefined) put(draft, { ...found, sealed });
      return null;
    },
  },
};

interface StoredAttempt extends Pick<Attempt, 'binding' | 'sealed'> {
  readonly generation: number;
}

function begin({ state, unit }: Draft, { binding, sealed, ...key }: Attempt): null {
  const { generation } = userIn(state.directory, key.user);
  const stored: StoredAttempt = { binding, sealed, generation };
  unit.putDocument(attemptKey(key), JSON.stringify(stored), unit.nowMs + ATTEMPT_MS);
  return null;
}

function resume({ unit }: Draft, { binding, ...key }: Omit<Attempt, 'sealed'>) {
  const stored = fromJson(unit.document(attemptKey(key)) ?? 'null') as StoredAttempt | null;
  if (stored?.binding !== binding) return null;
  unit.deleteDocument(attemptKey(key));
  return { sealed: stored.sealed, generation: stored.generation };
}

function connect(draft: Draft, { lifetimeMs, ...input }: Connect): null {
  const { unit, state } = draft;
  if (state.isEnded(input)) throw problemError(directoryProblems.user_inactive);
  const { user, server, url, issuer, scope } = input;
  const data = { user, server, url, issuer, scope };
  unit.evidence.record({ kind: 'connection.created', by: userParty(user), data });
  put(draft, { ...input, connectedAtMs: unit.nowMs, ...expiry(lifetimeMs, unit.nowMs) });
  return null;
}

/** Grants the right to refresh, unless it is held or paused. An expired claim is extended once. */
function claim(draft: Draft, { claim: id, isForced, ...key }: NewClaim): boolean {
  const { nowMs } = draft.unit;
  const found = findAtRevision(draft, key);
  if (found === undefined) return false;
  const { claim: existing, pause } = found;
  if (nowMs < Math.max(existing?.untilMs ?? 0, pause?.untilMs ?? 0)) return false;
  if (existing !== undefined && !existing.isOverdue) {
    put(draft, { ...found, claim: { ...existing, untilMs: nowMs + OVERDUE_MS, isOverdue: true } });
    return false;
  }
  put(draft, {
    ...found,
    ...(isForced && expiry(0, nowMs)),
    claim: { id, untilMs: nowMs + CLAIM_MS },
    pause: undefined,
  });
  return true;
}

/**
 * Stores refreshed tokens. This needs no claim: however late they arrive, they are the only tokens
 * that still work.
 */
function refreshed(draft: Draft, { tokens, scope, isForced, ...key }: Refreshed) {
  const { nowMs } = draft.unit;
  const found = find(draft, key);
  if (found === undefined || found.sealed === null) return 'deleted';
  if (found.revision === tokens.revision) return 'stored';
  if (found.revision !== key.revision) return 'replaced';
  put(draft, {
    ...found,
    ...expiry(tokens.lifetimeMs, nowMs),
    revision: tokens.revision,
    sealed: tokens.sealed,
    scope: scope ?? found.scope,
    claim: undefined,
    pause: undefined,
    rejection: undefined,
    forcedAtMs: isForced ? nowMs : undefined,
  });
  return 'stored';
}

function expiry(lifetimeMs: NewTokens['lifetimeMs'], nowMs: number) {
  if (lifetimeMs === null) return { refreshAtMs: null, expiresAtMs: null };
  const expiresAtMs = nowMs + lifetimeMs;
  return { refreshAtMs: expiresAtMs - Math.min(REFRESH_MARGIN_MS, lifetimeMs / 2), expiresAtMs };
}

function connectionsOf({ unit }: Draft, user: string): readonly StoredConnection[] {
  return connectionsIn(unit.document(userKey(user)));
}

function find(draft: Draft, { user, server }: ConnectionKey): StoredConnection | undefined {
  return connectionsOf(draft, user).find((one) => one.server === server);
}

/** The connection, if it still has the tokens of that revision. */
function findAtRevision(draft: Draft, key: AtRevision): StoredConnection | undefined {
  const found = find(draft, key);
  return found?.revision === key.revision && found.sealed !== null ? found : undefined;
}

function put(draft: Draft, connection: StoredConnection): void {
  replace(draft, connection, [connection]);
}

function remove(draft: Draft, connection: StoredConnection, by: Party, cause: string): void {
  if (connection.sealed !== null) recordEnd(draft, connection, by, cause);
  replace(draft, connection, []);
}

function replace(draft: Draft, { user, server }: ConnectionKey, added: StoredConnection[]): void {
  const items = [...connectionsOf(draft, user).filter((one) => one.server !== server), ...added];
  if (items.length === 0) draft.unit.deleteDocument(userKey(user));
  else draft.unit.putDocument(userKey(user), JSON.stringify({ items }), null);
}

function recordEnd(draft: Draft, { user, server }: ConnectionKey, by: Party, cause: string): void {
  draft.unit.evidence.record({ kind: 'connection.ended', by, data: { user, server, cause } });
}
