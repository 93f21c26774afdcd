/** Links that several screens share. */
import type { VNode } from 'preact';
import { path, type Query, withQuery } from '../api/client.js';
import { useSession } from '../api/session.js';
import type { Parent } from '../components/layout.js';

/** A user's name; a link for callers who may open it. */
export function UserLink({ user }: { readonly user: string }): VNode {
  return useSession().may('viewer') ? (
    <a class="user" href={path`/console/people/${user}`}>
      {user}
    </a>
  ) : (
    <span>{user}</span>
  );
}

export function TeamLink({ team }: { readonly team: string }): VNode {
  return <a href={path`/console/teams/${team}`}>{team}</a>;
}

/** Opens the audit log with a filter. Auditors only. */
export function AuditLink({ filter, children }: Parent & { readonly filter: Query }): VNode | null {
  if (!useSession().may('auditor')) return null;
  return (
    <a class="button" href={withQuery('/console/audit', filter)}>
      {children ?? 'Audit trail'}
    </a>
  );
}
