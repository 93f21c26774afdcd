/** A request in the form that is passed to the policy engine. */

import type { JsonObject } from '../../audit-format/canonical-json.js';
import type { ActionFacts } from '../analysis/action-facts.js';
import { canonicalMembers } from '../analysis/entity-paths.js';
import { type EntityUid, entityKey } from '../entity-uid.js';
import { resolvedAction } from './action-name.js';
import { type AgentContext, withAgent } from './agent-context.js';
import { withArguments } from './arguments.js';
import type { Granted } from './grants.js';
import type { PolicyRequest } from './request.js';
import { type ServerName, withoutServerNames } from './server-context.js';

/** Plain JSON with everything that the answer depends on, beside the policy. */
export interface PolicyQuery {
  readonly principal: EntityUid;
  readonly action: EntityUid;
  readonly resource: EntityUid;
  /** What is said of the resource; what `halos.yaml` declares is not among it. */
  readonly attrs: JsonObject;
  /** With what the server says, where the schema declares it. */
  readonly context: JsonObject;
  /** What the principal was given for a time; absent where its type has no grants. */
  readonly grants?: readonly Granted[];
  /** The principal's posture; absent where the server does not supply it. */
  readonly posture?: string;
  /** Memberships in addition to those in `halos.yaml`, by the member's `entityKey`. */
  readonly groups?: Readonly<Record<string, readonly EntityUid[]>>;
}

const NOTHING: JsonObject = {};

/**
 * The request as this schema reads it: with the canonical names of users wherever there are
 * entities, and without what is the server's to say. The same object where that is all the same.
 * `all`: the arguments of a tool call.
 */
export function normalizeRequest(
  actions: ActionFacts,
  sent: PolicyRequest,
  agent?: AgentContext,
  all?: JsonObject,
): PolicyRequest {
  const actionKey = entityKey(resolvedAction(actions, sent.action));
  const call = all ? withArguments(sent, all, actions.toolArguments.get(actionKey)) : sent;
  const request = actions.agentContexts.has(actionKey) ? withAgent(call, agent) : call;
  const { resource } = request;
  const { type, id, attrs: said = NOTHING } = resource;
  const attrs = canonicalMembers(said, actions.inAttributes.get(type));
  const context = contextAsRead(actions, actionKey, request);
  if (attrs === resource.attrs && context === request.context) return request;
  return { ...request, resource: { type, id, attrs }, context };
}

function contextAsRead(
  { inContexts }: ActionFacts,
  actionKey: string,
  { context = NOTHING }: PolicyRequest,
): JsonObject {
  return canonicalMembers(withoutServerNames(context), inContexts.get(actionKey));
}

/** `server` adds to a context what the server says in it, of these names. */
export function toQuery(
  actions: ActionFacts,
  request: PolicyRequest,
  server: (context: JsonObject, names: readonly ServerName[]) => JsonObject,
): PolicyQuery {
  const { principal, resource } = request;
  const action = resolvedAction(actions, request.action);
  const actionKey = entityKey(action);
  const said = contextAsRead(actions, actionKey, request);
  const names = actions.serverNames.get(actionKey);
  return {
    principal: uidOf(principal),
    action,
    resource: uidOf(resource),
    attrs: canonicalMembers(resource.attrs ?? NOTHING, actions.inAttributes.get(resource.type)),
    context: names === undefined ? said : server(said, names),
  };
}

/** Type and id alone. */
export function uidOf({ type, id }: EntityUid): { type: string; id: string } {
  return { type, id };
}
