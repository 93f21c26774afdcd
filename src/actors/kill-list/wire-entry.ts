import type { KillEntry } from './contract.js';

/** Used for both push and polling. */
export function entryOnTheWire({ kind, id, reason, by, atMs, expiresAtMs }: KillEntry): object {
  return {
    kind,
    id,
    reason,
    by,
    at: new Date(atMs).toISOString(),
    ...(expiresAtMs === undefined ? {} : { expiresAt: new Date(expiresAtMs).toISOString() }),
  };
}
