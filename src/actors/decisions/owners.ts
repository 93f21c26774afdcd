/**
 * Finds the users and devices behind a request: those that own its principal, and the user whom its
 * agent acts for. Their kills and grants apply to it, and they may not approve it.
 */

import type { Owners, Policy } from '#policy/policy.js';
import type { AgentContext } from '#policy/request/agent-context.js';
import type { PolicyRequest } from '#policy/request/request.js';
import type { Decide } from './contract.js';

type KnownUsers = Pick<Decide, 'caller' | 'usersOf'>;

/** Returns a device's user: null if it is not enrolled, undefined if it has not been looked up. */
export function knownUserOf(
  { caller, usersOf = {} }: KnownUsers,
  id: string,
): string | null | undefined {
  if (caller.type === 'device' && caller.id === id) return caller.user;
  return Object.hasOwn(usersOf, id) ? usersOf[id] : undefined;
}

export function usersOfDevices(input: KnownUsers, ids: readonly string[]): readonly string[] {
  return ids.flatMap((id) => knownUserOf(input, id) ?? []);
}

export function agentOf({ credential }: Pick<Decide, 'credential'>): AgentContext | undefined {
  return credential !== undefined && 'caller' in credential ? credential.agent : undefined;
}

export function usersOfAgent(agent: AgentContext | undefined): readonly string[] {
  return agent?.user === undefined ? [] : [agent.user];
}

/** The owners of the principal and of the agents that delegated to it. */
export function ownersOfChain(
  policy: Policy,
  input: Pick<Decide, 'credential'> & { readonly request: PolicyRequest },
): Owners {
  const { principal } = input.request;
  const agent = agentOf(input);
  if (agent === undefined) return policy.ownersOf(principal);
  const all = agent.actors.map((id) => policy.ownersOf({ type: principal.type, id }));
  return {
    users: [...new Set(all.flatMap(({ users }) => users))],
    devices: [...new Set(all.flatMap(({ devices }) => devices))],
  };
}
