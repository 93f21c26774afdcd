/**
 * Keeps the names of the agents, models, MCP servers and tools in recent decisions, for the check
 * that warns of unknown names in kills and policies. No file lists the tools of an MCP server, or
 * the names that a custom gateway uses. Each replica collects names in memory, and merges them into
 * one document every few seconds.
 */
import type { EntityUid } from '#policy/entity-uid.js';
import { namedBy } from '#policy/names/policy-names.js';
import { fromJson } from '#runtime/json.js';
import { DAY_MS, HOUR_MS } from '#runtime/time/units.js';
import type { DocumentKey, Store } from '#storage/store.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { Decide, ListDenied, SeenName } from './contract.js';

export const SEEN_NAMES: DocumentKey = { kind: 'seen-names', id: 'all' };

/** How long a name is kept, which covers a monthly job. */
const KEPT_MS = 35 * DAY_MS;
/** The most names per kind, most recent first. The document stays below a few hundred kilobytes. */
const NAMES_PER_KIND_MAX = 2_000;
/** No kill or policy setting can have a longer name. */
const NAME_LENGTH_MAX = 256;
const ALIASES_MAX = 8;
/** Callers choose the names, so these bound the writes and the memory that they cause. */
const STORED_EVERY_MS = 5_000;
const PENDING_MAX = 1_000;
const NOTED_MAX = 20_000;
/** A name in use is stored again after this time, which also repairs a failed write. */
const NOTED_FOR_MS = HOUR_MS;

interface StoredName extends SeenName {
  readonly atMs: number;
}

function keyOf({ kind, name, gateway, isListed }: SeenName): string {
  return `${kind} ${gateway} ${isListed} ${name}`;
}

/** Collects one replica's names between writes. */
export class SeenNames {
  /** The names for the next write. */
  private readonly pending: SeenName[] = [];
  /** The keys of the names that were queued recently. It is cleared at `notedUntilMs`. */
  private readonly noted = new Set<string>();
  private notedUntilMs = 0;
  /** When `pending` is written. */
  private dueMs: number | undefined;

  noteDecision({ request, caller, credential, hook }: Decide): void {
    const gateway = caller.type === 'gateway' ? caller.id : '';
    // An agent with a credential is in `workloads.yaml`, and is known only while it stays there.
    if (credential === undefined) this.note(request.principal, gateway, false);
    for (const { resource, aliases } of hook?.requests ?? [request]) {
      this.note(resource, gateway, false, aliases);
    }
  }

  noteList({ caller, resources }: ListDenied): void {
    for (const resource of resources) this.note(resource, caller.id, true, resource.aliases);
  }

  /** The names to store now, if any. */
  take(nowMs: number): readonly SeenName[] {
    if (nowMs >= this.notedUntilMs || this.noted.size >= NOTED_MAX) {
      this.noted.clear();
      this.notedUntilMs = nowMs + NOTED_FOR_MS;
    }
    if (this.pending.length === 0) return [];
    this.dueMs ??= nowMs + STORED_EVERY_MS;
    if (nowMs < this.dueMs) return [];
    this.dueMs = undefined;
    return this.pending.splice(0);
  }

  async all(store: Store): Promise<readonly SeenName[]> {
    const pending = [...this.pending];
    const [document] = await store.documents([SEEN_NAMES]);
    return [...pending, ...parse(document?.body)];
  }

  private note(
    entity: EntityUid,
    gateway: string,
    isListed: boolean,
    aliases: readonly string[] = [],
  ): void {
    if (this.pending.length >= PENDING_MAX || entity.id.length > NAME_LENGTH_MAX) return;
    const named = namedBy(entity);
    if (named === undefined || named.kind === 'team') return;
    const kept = aliases.filter(({ length }) => length <= NAME_LENGTH_MAX).slice(0, ALIASES_MAX);
    const seen = { ...named, gateway, isListed, ...(kept.length > 0 && { aliases: kept }) };
    // Changed aliases are stored again, and replace the earlier ones.
    const key = `${keyOf(seen)} ${kept.join(' ')}`;
    if (this.noted.has(key)) return;
    this.noted.add(key);
    this.pending.push(seen);
  }
}

/** Merges names into the shared document, newest first, and drops expired and excess ones. */
export function storeSeenNames(unit: OpenUnitOfWork, names: readonly SeenName[]): true {
  const { nowMs } = unit;
  const added = names.map((one) => ({ ...one, atMs: nowMs }));
  const kept = new Map<string, StoredName>();
  const counts = new Map<string, number>();
  for (const one of [...added, ...parse(unit.document(SEEN_NAMES))]) {
    const count = counts.get(one.kind) ?? 0;
    if (kept.has(keyOf(one)) || count >= NAMES_PER_KIND_MAX || one.atMs + KEPT_MS < nowMs) continue;
    kept.set(keyOf(one), one);
    counts.set(one.kind, count + 1);
  }
  unit.putDocument(SEEN_NAMES, JSON.stringify([...kept.values()]), nowMs + KEPT_MS);
  return true;
}

function parse(body = '[]'): readonly StoredName[] {
  return fromJson(body) as readonly StoredName[];
}
