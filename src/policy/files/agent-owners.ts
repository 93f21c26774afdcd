/**
 * The owners of the agents that `halos.yaml` declares. They are shared with all threads in the same
 * way as a settings file.
 */
import { isAgentType } from '../request/agent-context.js';
import { type DeclaredEntity, HALOS_FILE } from './halos-file.js';
import type { SettingsFile } from './settings-file.js';

/** By agent name; undefined for an agent without an owner. */
export type AgentOwners = ReadonlyMap<
  string,
  { readonly user?: string; readonly device?: string } | undefined
>;

/** Looks up the result of `agentOwnersOf` in the accepted settings. */
export const agentOwnersFile: SettingsFile<AgentOwners> = {
  name: HALOS_FILE,
  absent: new Map(),
  read: () => undefined,
};

/** Collects the owners. A name that several namespaces declare with different owners has none. */
export function agentOwnersOf(entities: readonly DeclaredEntity[]): AgentOwners {
  const owners = new Map<string, DeclaredEntity['owner']>();
  for (const { uid, owner } of entities) {
    if (!isAgentType(uid.type)) continue;
    const differs = JSON.stringify(owners.get(uid.id)) !== JSON.stringify(owner);
    owners.set(uid.id, owners.has(uid.id) && differs ? undefined : owner);
  }
  return owners;
}
