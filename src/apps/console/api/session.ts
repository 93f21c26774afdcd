/** The signed-in caller. The server enforces roles; the console only reflects them. */
import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import { mayActAs } from '#identity/roles.js';
import type { Resource } from './resource.js';
import type { Me, Role } from './types.js';

export type { Role };

export const MeContext = createContext<Resource<Me>>({});

/** The caller, as of the last poll. */
export interface CurrentSession {
  readonly me: Resource<Me>;
  /** Undefined with an admin token. */
  readonly user: string | undefined;
  may(role: Role): boolean;
}

/** Renders again when a role is granted or expires. */
export function useSession(): CurrentSession {
  const me = useContext(MeContext);
  const { kind, name, roles = [] } = me.data ?? {};
  return { me, user: kind === 'user' ? name : undefined, may: (role) => mayActAs(roles, role) };
}
