/**
 * Converts a request into a *query*, the form that the engine evaluates and the cache is keyed by.
 * The schema decides which values are canonicalized, and which ones the server supplies.
 */
import type { JsonObject } from '#audit/format/canonical-json.js';
import type { ActionFacts } from '../analysis/action-facts.js';
import { canonicalMembers } from '../analysis/entity-paths.js';
import { type EntityUid, entityKey } from '../entity-uid.js';
import { resolvedAction } from './action-name.js';
import { type AgentContext, withAgent } from './agent-context.js';
import { withArguments } from './arguments.js';
import type { Granted } from './grants.js';
import type { PolicyRequest } from './request.js';
import { isModelType } from './resource-aliases.js';
import { type ServerName, withoutServerNames } from './server-context.js';

/** Plain JSON with every input of the decision except the policy. */
export interface PolicyQuery {
  readonly principal: EntityUid;
  readonly action: EntityUid;
  readonly resource: EntityUid;
  /** Resource attributes from the request, without those from `halos.yaml`. */
  readonly attrs: JsonObject;
  /** Includes the server-supplied values that the schema declares. */
  readonly context: JsonObject;
  /** The principal's temporary grants; absent if its type declares none. */
  readonly grants?: readonly Granted[];
  /** The principal's posture; absent where the server does not supply it. */
  readonly posture?: string;
  /** Memberships in addition to those in `halos.yaml`, by the member's `entityKey`. */
  readonly groups?: Readonly<Record<string, readonly EntityUid[]>>;
  /** The IDs of policies to leave out. */
  readonly ignored?: readonly string[];
  /** The IDs of policies whose approval or confirmation is waived. */
  readonly excepted?: readonly string[];
}

const NOTHING: JsonObject = {};

/**
 * Canonicalizes user names wherever the schema expects entities, and removes server-supplied
 * context values. May return `sent` itself. `all`: the arguments of a tool call.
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
  const { type, id, attrs: supplied = NOTHING } = resource;
  const attrs = canonicalMembers(supplied, actions.inAttributes.get(type));
  const context = normalizedContext(actions, actionKey, request);
  if (attrs === resource.attrs && context === request.context) return request;
  return { ...request, resource: { type, id, attrs }, context };
}

function normalizedContext(
  { inContexts }: ActionFacts,
  actionKey: string,
  { context = NOTHING }: PolicyRequest,
): JsonObject {
  return canonicalMembers(withoutServerNames(context), inContexts.get(actionKey));
}

/** Builds the query. `server` adds the named server-supplied values to the context. */
export function toQuery(
  actions: ActionFacts,
  request: PolicyRequest,
  server: (context: JsonObject, names: readonly ServerName[]) => JsonObject,
): PolicyQuery {
  const { principal, resource } = request;
  const action = resolvedAction(actions, request.action);
  const actionKey = entityKey(action);
  const all = normalizedContext(actions, actionKey, request);
  const given = request.hidesUndeclared ? only(all, actions.contextNames.get(actionKey)) : all;
  // The caller's own value stays, because a schema may have declared the name for that.
  const isNamed = actions.modelNames.has(actionKey) && isModelType(resource.type);
  const supplied = isNamed ? { modelName: resource.id, ...given } : given;
  const names = actions.serverNames.get(actionKey);
  return {
    principal: uidOf(principal),
    action,
    resource: uidOf(resource),
    attrs: canonicalMembers(resource.attrs ?? NOTHING, actions.inAttributes.get(resource.type)),
    context: names === undefined ? supplied : server(supplied, names),
  };
}

function only(context: JsonObject, names: readonly string[] = []): JsonObject {
  return Object.fromEntries(Object.entries(context).filter(([name]) => names.includes(name)));
}

export function uidOf({ type, id }: EntityUid): { type: string; id: string } {
  return { type, id };
}
