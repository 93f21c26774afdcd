/** The groups that a host or a tool is in because of its name. Policies and kills both use them. */
import type { EntityUid } from '../entity-uid.js';
import { canonicalHost, isHostType } from './egress.js';

const TOOL_TYPE = /^((?:\w+::)*)Tool$/;
const IP_ADDRESS = /^\[|^[\d.]+$/;

/** The type of the MCP servers in a tool type's namespace; undefined for any other type. */
export function serverTypeOf(type: string): string | undefined {
  const namespace = TOOL_TYPE.exec(type)?.[1];
  return namespace === undefined ? undefined : `${namespace}Mcp_Server`;
}

/**
 * Returns a resource's groups. `Tool::"ops/deploy"` is in `Mcp_Server::"ops"`. For a host, see
 * `hostGroups`.
 */
export function resourceGroups({ type, id }: EntityUid): EntityUid[] {
  if (isHostType(type)) return hostGroups(id).map((group) => ({ type, id: group }));
  const slash = id.indexOf('/');
  const serverType = slash > 0 ? serverTypeOf(type) : undefined;
  return serverType === undefined ? [] : [{ type: serverType, id: id.slice(0, slash) }];
}

/**
 * Returns the patterns that cover a host. `a.example.com:443` is in `a.example.com`,
 * `*.example.com`, `*.com` and `*`, each with and without its port.
 */
export function hostGroups(id: string): string[] {
  const host = canonicalHost(id, 443);
  if (host === undefined) return [];
  const colon = host.lastIndexOf(':');
  const name = host.slice(0, colon);
  const port = host.slice(colon);
  const labels = IP_ADDRESS.test(name) ? [name] : name.split('.');
  const names = [name, ...labels.map((_, at) => ['*', ...labels.slice(at + 1)].join('.'))];
  return [...new Set(names)].flatMap((one) => [one + port, one]).filter((one) => one !== id);
}

/** The canonical spelling of a host or a wildcard pattern; undefined if it can never match. */
export function canonicalHostPattern(text: string): string | undefined {
  const withPort = canonicalHost(text);
  const pattern = withPort ?? canonicalHost(text, 1)?.slice(0, -':1'.length);
  return pattern?.replace(/^\*(?=$|[.:])/, '').includes('*') ? undefined : pattern;
}

/** Like `canonicalHostPattern`, for a text that may be a URL. */
export function hostPatternIn(text: string): string | undefined {
  return canonicalHostPattern(text.replace(/^[a-z]+:\/\//i, '').replace(/\/.*/s, ''));
}
