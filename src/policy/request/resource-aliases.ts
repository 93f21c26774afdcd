/**
 * Finds the other names under which a policy's files mention a requested model or tool, so that
 * `../alias-rules.ts` can apply their restrictions too. For example, a forbid on `claude-opus-4`
 * must also stop `claude-opus-4-20250514`.
 */

import { fromJson } from '#runtime/json.js';
import type { EntityUid } from '../entity-uid.js';
import { AliasIndex, mostSpecific, toolSplits } from '../names/aliases.js';
import type { PolicyRequest } from './request.js';
import { serverTypeOf } from './resource-groups.js';

const KINDS = new Map([
  ['Model', 'model'],
  ['Tool', 'tool'],
  ['Mcp_Server', 'mcp-server'],
]);
/** An ID that no request can have, because it is a control character. */
const UNNAMED = '\u0001';

function kindOf(type: string): string | undefined {
  return KINDS.get(type.slice(type.lastIndexOf(':') + 1));
}

export function isModelType(type: string): boolean {
  return kindOf(type) === 'model';
}

/** The names of a request's resource that kills and rules are compared with. */
export function namesOf({
  resource,
  aliases,
}: Pick<PolicyRequest, 'resource' | 'aliases'>): string[] {
  const isAliased = aliases !== undefined && kindOf(resource.type) === 'model';
  return isAliased ? mostSpecific([resource.id, ...aliases]) : [resource.id];
}

/** IDs that no policy names: any resource, and for a tool also any other tool of its server. */
export function unnamedIds({ type, id }: EntityUid): string[] {
  const [own] = kindOf(type) === 'tool' ? toolSplits(id) : [];
  return own === undefined ? [UNNAMED] : [UNNAMED, `${own.server}/${UNNAMED}`];
}

export class ResourceAliases {
  /** Built on first use, so that opening a large policy stays fast. */
  private index: AliasIndex<EntityUid & { readonly kind: string }> | undefined;

  /** `mentioned` has the `entityKey` of each entity in the policy's files. */
  constructor(private readonly mentioned: ReadonlySet<string>) {}

  /** Returns the aliases, without the resource's own ID. */
  of(request: PolicyRequest): string[] {
    const { type, id } = request.resource;
    if (kindOf(type) === undefined) return [];
    const named = namesOf(request).flatMap((name) => this.find(type, name));
    return [...new Set([...named, ...this.inServers(type, id, named)])].filter((one) => one !== id);
  }

  /** The tool under each spelling of its server, unless a policy names it there already. */
  private inServers(type: string, id: string, named: readonly string[]): string[] {
    const serverType = serverTypeOf(type);
    if (serverType === undefined) return [];
    return toolSplits(id).flatMap(({ server, tool }) =>
      this.find(serverType, server)
        .filter((name) => !named.some((one) => one.startsWith(`${name}/`)))
        .map((name) => `${name}/${tool}`),
    );
  }

  private find(type: string, id: string): string[] {
    this.index ??= new AliasIndex([...this.mentioned].flatMap(parseKey));
    const found = this.index.find(kindOf(type) ?? '', id);
    return found.filter((one) => one.type === type).map((one) => one.id);
  }
}

function parseKey(key: string): (EntityUid & { readonly kind: string })[] {
  const at = key.indexOf('::"');
  const type = key.slice(0, at);
  const kind = kindOf(type);
  return kind === undefined ? [] : [{ kind, type, id: fromJson(key.slice(at + 2)) }];
}
