/** A kill can cover more than its own target: a domain's hosts, or an MCP server's tools. */
import { toolSplits } from '../../policy/names/aliases.js';
import { canonicalHostPattern, hostGroups } from '../../policy/request/resource-groups.js';
import { canonicalUser } from '../../policy/request/user-name.js';
import type { KillTarget } from './frames.js';

/**
 * Returns the targets whose kill stops this one, as the server spells them. Its own comes first.
 */
export function coveringTargets(kind: string, id: string): KillTarget[] {
  switch (kind) {
    case 'user':
      return [{ kind, id: canonicalUser(id) }];
    case 'host':
      return coveringHosts(id).map((host) => ({ kind, id: host }));
    case 'tool':
      return [
        { kind, id },
        ...toolSplits(id).map(({ server }) => ({ kind: 'mcp-server', id: server })),
      ];
    default:
      return [{ kind, id }];
  }
}

function coveringHosts(id: string): string[] {
  const hosts = [canonicalHostPattern(id) ?? id, ...hostGroups(id)];
  // An admission's `watch` also names a host without its port. Assuming 443 there would let a kill
  // of that port end a tunnel to another.
  return hasPort(id) ? hosts : hosts.filter((host) => !hasPort(host));
}

function hasPort(host: string): boolean {
  return /:\d+$/.test(host);
}
