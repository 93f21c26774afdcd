/**
 * Lists the admin tokens for a user's receipt (`receipt.ts`): those that the user holds, those that
 * have ended, and for an inactive user all others that still work.
 */

import type { AdminToken } from '#http/callers/authorization.js';
import type { RouteContext } from '#http/routes/route.js';
import { directory } from './contract.js';
import type { adminTokens } from './schemas.js';

declare module '#http/routes/route.js' {
  interface RouteContext {
    /** The tokens in this replica's admin token file. */
    readonly adminTokens: () => readonly AdminToken[];
  }
}

const NONE_BLOCKED: Record<'departed' | 'killed', readonly string[]> = { departed: [], killed: [] };

/**
 * Returns the lists, or undefined for an active user with no token. `names` are all their names.
 */
export async function tokensOf(
  context: Pick<RouteContext, 'ask' | 'adminTokens'>,
  names: readonly string[],
  isActive: boolean,
): Promise<typeof adminTokens.TYPE | undefined> {
  const all = context.adminTokens();
  const isOwn = ({ holder = '' }: AdminToken): boolean => names.includes(holder);
  if (isActive && !all.some(isOwn)) return undefined;
  const users = all.flatMap(({ holder }) => holder ?? []);
  const { departed, killed } =
    users.length === 0 ? NONE_BLOCKED : await context.ask(directory).blocked({ users });
  const blocked = new Set([...departed, ...killed]);
  const working = all.filter(({ holder = '' }) => !blocked.has(holder));
  const hasLeft = departed.some((user) => names.includes(user));
  const ended = all.filter((token) => isOwn(token) && !working.includes(token)).map(listed);
  return {
    held: working.filter(isOwn).map(listed),
    ended: hasLeft ? ended : ended.map((token) => ({ killed: true, ...token })),
    remaining: isActive ? [] : working.filter((token) => !isOwn(token)).map(listed),
  };
}

function listed({ name, role = 'admin', holder }: AdminToken) {
  return { name, role, named: holder !== undefined };
}
