/**
 * Keeps callers from using each other's stored responses, threads and containers (`requireOwner`).
 * All callers share the provider's account, so the provider itself would serve any ID to any of
 * them.
 */
import type { KillList } from '#client/gateway.js';
import type { Pass } from '../../admission/pass.js';
import { quoted, Rejection } from '../../errors.js';
import type { ModelRequest } from './model-request.js';
import type { StoredContext } from './stored-context.js';

export interface StoredAccess {
  readonly stored: Pick<StoredContext, 'find'>;
  readonly kills: Pick<KillList, 'entries'>;
  readonly requireOwner: boolean;
}

/** Returns the owner: the user, or else the first agent, so that a workload's runs share one. */
export function ownerOf({ caller, owner }: Pick<Pass, 'caller' | 'owner'>): string {
  if (caller.user !== undefined) return `user ${caller.user}`;
  return `agent ${caller.chain?.[0] ?? owner}`;
}

/** Throws if the request names another owner's ID, or a thread whose tools cannot be checked. */
export function checkStoredAccess(
  { namedIds, continuesThread, threadTools }: ModelRequest,
  pass: Pass,
  { stored, kills, requireOwner }: StoredAccess,
): void {
  for (const id of requireOwner ? namedIds : []) {
    const owner = stored.find(id)?.owner;
    if (owner === undefined || owner === ownerOf(pass)) continue;
    const message = `${quoted(id)} is stored for another caller. Send the content without its ID.`;
    throw new Rejection('stored_id_denied', message);
  }
  if (!continuesThread || threadTools !== undefined) return;
  if (requireOwner || kills.entries().some(({ kind }) => kind === 'tool' || kind === 'model')) {
    const message = 'This gateway does not know the thread: send the whole conversation.';
    throw new Rejection('thread_not_found', message);
  }
}
