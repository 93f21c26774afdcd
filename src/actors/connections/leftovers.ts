/** Finds the connections that allow more than `connections.yaml` does now. */
import type { Info } from '#http/schema/info.js';
import type { Ask } from '#runtime/actors/contract.js';
import { connections, type ListedConnection } from './contract.js';
import type { leftoverConnections } from './schemas.js';

export type Leftovers = Info<typeof leftoverConnections>;

/** The most users and scopes that are named. `halo connection list` has the others. */
const NAMED_MAX = 10;

export interface LeftoverScan {
  /** By server, then by cause. */
  readonly found: readonly Leftovers[];
  /** The number of storage reads that it took. */
  readonly pages: number;
}

export async function findLeftovers(ask: Ask, server?: string): Promise<LeftoverScan> {
  const groups = new Map<string, Leftovers>();
  let pages = 0;
  let after: string | undefined;
  do {
    const page = await ask(connections).list({ server, after });
    for (const one of page.items) add(groups, one);
    pages += 1;
    after = page.next;
  } while (after !== undefined);
  return { found: [...groups.keys()].sort().flatMap((key) => groups.get(key) ?? []), pages };
}

function add(groups: Map<string, Leftovers>, connection: ListedConnection): void {
  const { user, server, status, excessScopes } = connection;
  if (status !== 'retired' && excessScopes === undefined) return;
  const cause = status === 'retired' ? 'retired' : 'wider';
  const key = `${server} ${cause}`;
  const { total = 0, users = [], scopes = [] } = groups.get(key) ?? {};
  groups.set(key, {
    server,
    cause,
    total: total + 1,
    users: firstOf([...users, user]),
    scopes: firstOf([...scopes, ...(excessScopes ?? [])]),
  });
}

function firstOf(names: readonly string[]): string[] {
  return [...new Set(names)].sort().slice(0, NAMED_MAX);
}
