import type { KillEntry } from './contract.js';

/** Converts a kill to the JSON that gateways receive, whether by push or by polling. */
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
