import type { KillCause, KillEntry } from './contract.js';

/** Converts a kill to the JSON that gateways receive. */
export function entryOnTheWire(entry: KillEntry): object {
  return { kind: entry.kind, id: entry.id, ...causeOnTheWire(entry) };
}

/** Converts a kill to the JSON that administrators read. */
export function entryWithCauses(entry: KillEntry): object {
  const causes = entry.causes?.map((cause) => ({ type: cause.type, ...causeOnTheWire(cause) }));
  return { ...entryOnTheWire(entry), causes };
}

function causeOnTheWire({ reason, by, atMs, expiresAtMs }: Omit<KillCause, 'type'>): object {
  return {
    reason,
    by,
    at: new Date(atMs).toISOString(),
    ...(expiresAtMs === undefined ? {} : { expiresAt: new Date(expiresAtMs).toISOString() }),
  };
}
