/**
 * Finds the kills and deprovisionings that apply to a request's parties: its principal, its
 * resource and everyone behind them. `KillHistory` also keeps when each target was last blocked,
 * even if it no longer is, because that invalidates earlier approvals.
 */

import type { Party } from '#audit/format/event.js';
import { AliasIndex, aliasKey, hasAliases, toolSplits } from '#policy/names/aliases.js';
import type { PolicyRequest } from '#policy/request/request.js';
import { namesOf } from '#policy/request/resource-aliases.js';
import { resourceGroups, serverTypeOf } from '#policy/request/resource-groups.js';
import type { Followed } from '#runtime/streams/followed.js';
import { isDeprovisioned } from '../directory/user-block.js';
import type { DirectoryState } from '../directory/views/state.js';
import type { KillEntry, KillTarget } from '../kill-list/contract.js';
import type { KillListState } from '../kill-list/views/state.js';
import type { HookCall } from './hooks/contract.js';

/**
 * Converts a policy entity to kill targets: the type `Acme::Mcp_Server` has the kind `mcp-server`.
 */
function targetsOf({ type, id }: Party): readonly KillTarget[] {
  // Kill kinds contain no underscores.
  const kind = type
    .slice(type.lastIndexOf(':') + 1)
    .toLowerCase()
    .replaceAll('_', '-');
  // The kill list trims IDs, so extra whitespace must not bypass a kill.
  return [...new Set([id, id.trim()])].map((one) => ({ kind, id: one }));
}

type Requested = Pick<PolicyRequest, 'resource' | 'aliases'>;

/**
 * Returns the resource's names and groups: a kill of an MCP server stops its tools, and a kill of a
 * domain its hosts.
 */
export function resourceParties(request: Requested): Party[] {
  const { resource } = request;
  const serverType = serverTypeOf(resource.type);
  const groups =
    serverType === undefined
      ? resourceGroups(resource)
      : toolSplits(resource.id).map(({ server }) => ({ type: serverType, id: server }));
  return [...namesOf(request).map((id) => ({ type: resource.type, id })), ...groups];
}

/**
 * The names under which a hook call is displayed. A shell or a file tool is decided as its programs
 * and files, so no request has the tool's own name.
 */
export function displayedParties({ tool, agent, sender }: HookCall): Party[] {
  const tools = [tool, `${agent}/${tool}`].map((id) => ({ type: 'Tool', id }));
  return sender === undefined ? tools : [...tools, { type: 'Agent', id: sender }];
}

/** The targets whose kill denies a request for that resource. */
export function killTargetsOf(request: Requested): KillTarget[] {
  return resourceParties(request).flatMap(targetsOf);
}

/** Caches an index of each kill list by alias, until the list’s version changes. */
const indexes = new WeakMap<
  Followed<KillListState>,
  { version: number; index: AliasIndex<KillEntry> }
>();

/** The kills of the target under any of its names. */
function killsOf(kills: Followed<KillListState>, { kind, id }: KillTarget): readonly KillEntry[] {
  const exact = kills.find(kind, id);
  const found = exact === undefined ? [] : [exact];
  if (!hasAliases(kind)) return found;
  let cached = indexes.get(kills);
  if (cached?.version !== kills.version) {
    cached = { version: kills.version, index: new AliasIndex(kills.entries.values()) };
    indexes.set(kills, cached);
  }
  return [...found, ...cached.index.find(kind, id)];
}

/** The first killed party. */
export function killedParty(
  kills: Followed<KillListState>,
  parties: readonly Party[],
  storeTimeMs: number,
): KillTarget | undefined {
  if (kills.entries.size === 0) return undefined;
  return parties
    .flatMap(targetsOf)
    .flatMap((target) => killsOf(kills, target))
    .find(({ kind, id }) => kills.isKilled(kind, id, storeTimeMs));
}

/** The first deprovisioned user among the parties. */
export function deprovisionedParty(
  directory: Followed<DirectoryState>,
  parties: readonly Party[],
): KillTarget | undefined {
  if (directory.isOpen) return undefined;
  const targets = parties.flatMap(targetsOf);
  return targets.find(({ kind, id }) => kind === 'user' && isDeprovisioned(directory.get(id)));
}

const ENTRIES_MAX = 10_000;

/** When each target was last killed or deprovisioned, for up to `ENTRIES_MAX` targets. */
export class KillHistory {
  private readonly atMs = new Map<string, number>();
  /** The newest evicted time. It applies to every unknown target, so eviction fails closed. */
  private evictedUpToMs = 0;

  get isEmpty(): boolean {
    return this.atMs.size === 0;
  }

  note(target: KillTarget, atMs: number): void {
    const name = aliasKey(target);
    // Kills and deprovisionings come from two streams, so they may arrive out of order.
    const newestMs = Math.max(atMs, this.atMs.get(name) ?? 0);
    this.atMs.delete(name);
    this.atMs.set(name, newestMs);
    if (this.atMs.size <= ENTRIES_MAX) return;
    const [[oldest, oldestAtMs] = ['', 0]] = this.atMs;
    this.atMs.delete(oldest);
    this.evictedUpToMs = Math.max(this.evictedUpToMs, oldestAtMs);
  }

  /** Whether any party was, or may have been, killed or deprovisioned at `sinceMs` or later. */
  hasAnySince(sinceMs: number, parties: readonly Party[]): boolean {
    return parties
      .flatMap(targetsOf)
      .some((target) => (this.atMs.get(aliasKey(target)) ?? this.evictedUpToMs) >= sinceMs);
  }
}
