/**
 * How an import treats each kind of stored data, by its stored name. Everything is copied. A test
 * fails for any name missing here, so that new data is reviewed for import: it must not refer to
 * the epoch, a replica or a lease of the old storage.
 */
import type { CopiedRow, CopiedTable } from '../../storage/copied-rows.js';

/** `epoch`: the row's `epoch` field is replaced with the database's. */
export type ImportMode = 'as it is' | 'epoch';

/** The journal is keyed by stream; the other tables by the name up to its first slash. */
export const STORED_NAMES: Readonly<
  Record<'journal' | 'documents' | 'kv' | 'counters', Readonly<Record<string, ImportMode>>>
> = {
  journal: {
    'api-keys': 'as it is',
    bindings: 'as it is',
    devices: 'as it is',
    directory: 'as it is',
    // Reports keep their receipt times, so an import refreshes no posture.
    fleet: 'as it is',
    gateways: 'as it is',
    'kill-list': 'as it is',
    releases: 'as it is',
    requests: 'as it is',
    revocations: 'as it is',
    scim: 'as it is',
    sessions: 'as it is',
  },
  documents: {
    'access-request-proposal': 'as it is',
    'access-request-proposal-job': 'as it is',
    approval: 'as it is',
    // A sink reports a restore if the storage epoch differs from the one in its cursor.
    'audit-sink': 'epoch',
    'budget-batch': 'as it is',
    'budget-finished': 'as it is',
    'budget-hold': 'as it is',
    'budget-holder': 'as it is',
    'budget-use': 'as it is',
    'delivery-failure': 'as it is',
    'call-approval': 'as it is',
    'call-index': 'as it is',
    'call-round': 'as it is',
    // The import then moves these three kinds into their own tables.
    'call-batches': 'as it is',
    'call-records': 'as it is',
    'call-total': 'as it is',
    'exact-request': 'as it is',
    'finished-run': 'as it is',
    'gateway-catalog': 'as it is',
    'hook-session': 'as it is',
    intent: 'as it is',
    // Its audience is the chain ID, which an import preserves.
    mandate: 'as it is',
    'missing-hook': 'as it is',
    policy: 'as it is',
    'policy-index': 'as it is',
    // Verified first: see `alteredHistories`.
    'release-history': 'as it is',
    'release-kill': 'as it is',
    'release-notice': 'as it is',
    'release-proposal': 'as it is',
    'release-proposal-job': 'as it is',
    report: 'as it is',
    // The leader delivers these under the same IDs.
    'request-notice': 'as it is',
    'session-id-token': 'as it is',
    'shadow-job': 'as it is',
    'shadow-last-place': 'as it is',
    'shadow-pair': 'as it is',
    'shadow-place': 'as it is',
    // Leader history, not a live lease.
    term: 'as it is',
    'token-replay': 'as it is',
    verdict: 'as it is',
  },
  kv: {
    'enrollment-token': 'as it is',
    idempotency: 'as it is',
    // Refers to a term that has ended.
    'lease-step-down': 'as it is',
    'provider-ended': 'as it is',
    'session-use': 'as it is',
    'sign-in': 'as it is',
  },
  counters: {
    'auth-failures': 'as it is',
    'budget-day': 'as it is',
  },
};

/** The row's key in `STORED_NAMES`; undefined for tables with only one kind of row. */
export function storedName({ table, values }: CopiedRow): string | undefined {
  return hasNames(table) ? String(values[0]).split('/', 1)[0] : undefined;
}

/** Replaces the old storage's epoch, `before`, with the database's where needed. */
export function adaptRow(row: CopiedRow, before: string, epoch: string): CopiedRow {
  if (row.table !== 'documents' || row.isDeleted === true) return row;
  if (STORED_NAMES.documents[storedName(row) ?? ''] !== 'epoch') return row;
  const [kind = '', id = '', version = 1, body = '', expiresAtMs = null] = row.values;
  const fields = JSON.parse(String(body)) as { readonly epoch?: string };
  // A different epoch marks an undetected restore, which must still be reported after the import.
  if (fields.epoch !== before) return row;
  const moved = JSON.stringify({ ...fields, epoch });
  return { ...row, values: [kind, id, version, moved, expiresAtMs] };
}

/** Whether the table holds several kinds of rows. */
export function hasNames(table: CopiedTable): table is keyof typeof STORED_NAMES {
  return table in STORED_NAMES;
}
