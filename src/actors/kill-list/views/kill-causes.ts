/**
 * The `kill-causes` stream, which holds the causes of a user's kill once a deactivation has
 * concerned that name, and the function that reads any kill's causes.
 *
 * Release 2.0 changes entries and `leaver-kills` without this stream, during an upgrade and after a
 * rollback. So a record here is checked against both (docs/internals/adr/0090-causes-of-a-kill.md).
 */
import { decodeEnvelope, encodeFields } from '#storage/envelope.js';
import type { Append, StoredRecord } from '#storage/store.js';
import { StoreError } from '#storage/store-error.js';
import { causeOf, mergedCauses, NO_CAUSES, withLeaver } from '../causes.js';
import type { Cause, Causes, Deactivation, KillEntry } from '../contract.js';
import type { LeaverKill } from './leaver-kills.js';
import { hasLeaverReason } from './leaver-reason.js';
import type { Leaver } from './leavers.js';

export const KILL_CAUSES_STREAM = 'kill-causes';

export interface StoredCauses {
  readonly user: string;
  /** The version of this name's `leavers` record that the causes reflect, or 0. */
  readonly leaverVersion: number;
  readonly causes: Causes;
}

/** The committed state or a batch's draft. Each table is keyed by user name. */
export interface CauseTables {
  readonly storedCauses: Table<StoredCauses>;
  readonly leaverKills: Table<LeaverKill>;
  readonly latestLeavers: Table<Leaver>;
}

interface Table<Value> {
  get(user: string): Value | undefined;
}

/** The causes of one name's entry. The administrator's may have expired. */
export function causesOf(tables: CauseTables, entry: KillEntry | undefined): Causes {
  if (entry === undefined) return NO_CAUSES;
  const shown = causeOf(entry);
  // A deactivation never expires, so a temporary entry has none.
  if (entry.kind !== 'user' || entry.expiresAtMs !== undefined) {
    return { ...NO_CAUSES, administrator: shown };
  }
  const stored = tables.storedCauses.get(entry.id)?.causes ?? NO_CAUSES;
  const causes = withLaterLeavers(tables, entry.id, stored);
  const isShown = ({ reason, by, expiresAtMs }: Cause): boolean =>
    reason === entry.reason && by === entry.by && expiresAtMs === undefined;
  if (stored.administrator !== null && isShown(stored.administrator)) return causes;
  if (!stored.deactivations.some(isShown) && !hasLeaverReason(entry.reason)) {
    return { ...causes, administrator: shown };
  }
  const covered = tables.leaverKills.get(entry.id)?.covered;
  const deactivation: Deactivation = { ...shown, address: entry.id, scimId: null };
  const administrator = covered ? causeOf(covered) : null;
  return mergedCauses(
    { ...causes, administrator },
    { ...NO_CAUSES, deactivations: [deactivation] },
  );
}

/** Whether a change of this address was applied to the kill list, but not to the stored causes. */
export function hasLaterLeaver(tables: CauseTables, address: string): boolean {
  const applied = tables.leaverKills.get(address)?.version ?? 0;
  return applied > (tables.storedCauses.get(address)?.leaverVersion ?? 0);
}

function withLaterLeavers(tables: CauseTables, user: string, stored: Causes): Causes {
  const addresses = new Set([user, ...stored.deactivations.map(({ address }) => address)]);
  return [...addresses]
    .filter((address) => hasLaterLeaver(tables, address))
    .flatMap((address) => tables.latestLeavers.get(address) ?? [])
    .reduce(withLeaver, stored);
}

export function causesRecord({ user, leaverVersion, causes }: StoredCauses): Append {
  const { administrator, deactivations, isRemainder } = causes;
  const fields = { user, leaverVersion, administrator, deactivations, isRemainder };
  return { stream: KILL_CAUSES_STREAM, key: user, body: encodeFields('causes', fields) };
}

type Fields = [string, number, Cause | null, Deactivation[], boolean];

export function readCauses({ body }: StoredRecord): StoredCauses {
  const { type, fields } = decodeEnvelope(body);
  if (type !== 'causes') {
    throw new StoreError('incompatible', 'The kill-causes stream contains an unknown record.');
  }
  const [user, leaverVersion, administrator, deactivations, isRemainder] = fields as Fields;
  return { user, leaverVersion, causes: { administrator, deactivations, isRemainder } };
}
