/**
 * The connections actor. A connection is a user's own OAuth login at an MCP server, with which
 * gateways call that server as the user.
 *
 * Owns users' encrypted tokens, as documents, and decides who may refresh them. HTTP threads call
 * the authorization servers; only `Upkeep` does so here. Bounds: one connection and one attempt for
 * each user and declared name.
 */
import type { ActorDefinition } from '#runtime/actors/actor.js';
import { fromJson } from '#runtime/json.js';
import { streamActor } from '#storage/writes/actors.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { directoryView } from '../directory/views/state.js';
import { connections } from './contract.js';
import { type Draft, WRITES } from './decide.js';
import { Inventory } from './inventory.js';
import { attemptKey, ConnectionsState, clientKey, connectionsIn, userKey } from './state.js';
import { Upkeep, type UpkeepEnvironment } from './upkeep.js';

export function connectionsActor(environment: UpkeepEnvironment): ActorDefinition {
  const { store } = environment;
  return streamActor(connections, environment, () => {
    const upkeep = new Upkeep(environment);
    const inventory = new Inventory(environment, upkeep.grants.vault);
    return {
      shares: [directoryView],
      emptyState: (views) => new ConnectionsState(views),
      reads: {
        ofUser: async (state, user, { storeTimeMs }) => {
          const [found] = await store.documents([userKey(user)]);
          const items = connectionsIn(found?.body).filter((one) => !state.isEnded(one));
          return { items, nowMs: storeTimeMs };
        },
        list: (state, query) => inventory.list(state, query),
        registration: async (_state, id) => {
          const [found] = await store.documents([clientKey(id)]);
          return fromJson(found?.body ?? 'null') as string | null;
        },
        hasOpenAttempt: async (_state, key) => {
          const [found] = await store.documents([attemptKey(key)]);
          return found !== undefined;
        },
      },
      draft: (state: ConnectionsState, unit: OpenUnitOfWork): Draft => ({ state, unit }),
      writes: WRITES,
      background: (state) => upkeep.run(state),
      close: async () => upkeep.close(),
    };
  });
}
