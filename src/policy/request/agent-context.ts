/**
 * `context.agent`: the delegation chain of a verified agent token. The server supplies it only
 * where the schema declares exactly this type, so any other `context.agent` stays the caller's.
 */
import type { SchemaType, SchemaTypes } from '../analysis/schema-types.js';
import type { PolicyRequest } from './request.js';

export type AgentContext = {
  readonly user?: string;
  readonly actor: string;
  readonly parent?: string;
  readonly actors: string[];
  /** The number of delegations. */
  readonly depth: number;
  readonly scope: string[];
};

const DECLARATION = 'actor:String actors:Set depth:Long parent?:String scope:Set user?:String';

export function isAgentType(type: string): boolean {
  return /(?:^|:)agent$/i.test(type);
}

export function declaresAgent(types: SchemaTypes, context: SchemaType): boolean {
  const agent = types.resolve(context).attributes?.['agent'];
  if (agent === undefined) return false;
  const declared = Object.entries(types.resolve(agent).attributes ?? {}).map(([name, type]) => {
    const isSet = types.is(type, 'Set') && types.is(types.resolve(type).element, 'String');
    const kind = isSet ? 'Set' : ['String', 'Long'].find((one) => types.is(type, one));
    return `${name}${type.required === false ? '?' : ''}:${kind}`;
  });
  return declared.sort().join(' ') === DECLARATION;
}

/** Whether `agent` has only `AgentContext` members, so that the author probably meant that type. */
export function resemblesAgent(types: SchemaTypes, context: SchemaType): boolean {
  const agent = types.resolve(context).attributes?.['agent'] ?? {};
  const names = Object.keys(types.resolve(agent).attributes ?? {});
  const builtIn: readonly string[] = DECLARATION.match(/\w+(?=\??:)/g) ?? [];
  return names.length > 0 && names.every((name) => builtIn.includes(name));
}

export function withAgent(request: PolicyRequest, agent: AgentContext | undefined): PolicyRequest {
  const { agent: sent, ...others } = request.context ?? {};
  if (sent === undefined && agent === undefined) return request;
  return { ...request, context: agent === undefined ? others : { ...others, agent } };
}
