/** An API key's status, last use and audiences, as shown in the list and on the key's page. */

import type { VNode } from 'preact';
import { DAY_MS } from '#runtime/time/units.js';
import type { ApiKey, Catalog } from '../../api/types.js';
import { nowMs } from '../../clock.js';
import { Badge } from '../../components/layout.js';
import { Day } from '../../components/time.js';

const EXPIRES_SOON_MS = 14 * DAY_MS;

function concernOf(key: ApiKey): string | undefined {
  const leftMs = Date.parse(key.expiresAt) - nowMs();
  if (leftMs <= 0) return 'Expired';
  if (key.needsSecret) return 'Needs a new secret';
  if (key.lastRejectedAt) return 'Expired secret used';
  if (key.oldSecret?.lastUsedAt) return 'Old secret in use';
  return leftMs <= EXPIRES_SOON_MS ? 'Expires soon' : undefined;
}

/** A badge with the key's most urgent problem, if it has any. */
export function KeyStatus({ of }: { readonly of: ApiKey }): VNode | null {
  const concern = concernOf(of);
  return concern === undefined ? null : <Badge tone="warning">{concern}</Badge>;
}

export function LastUsed({ on }: { readonly on: string | undefined }): VNode {
  return on === undefined ? <span class="muted nowrap">No calls</span> : <Day at={on} />;
}

/** A key's audiences in words, such as `Models`. */
export function reachOf({ audiences, models }: ApiKey, catalogs: readonly Catalog[]): string {
  const servers = catalogs.flatMap(({ mcp }) => mcp);
  const textOf = (audience: string): string => {
    if (audience === 'halo:gateway') return models ? `Only ${models.join(', ')}` : 'Models';
    if (audience === 'halo:egress') return 'The egress proxy';
    return `The MCP server ${servers.find(({ url }) => url === audience)?.name ?? audience}`;
  };
  return audiences.map(textOf).join('; ');
}
