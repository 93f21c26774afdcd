/**
 * The causes of a kill: an administrator's decision, and each deactivation in SCIM. A kill lasts
 * while any cause does, and `entryOf` derives the one entry that gateways enforce. Pure.
 */
import type {
  Cause,
  Causes,
  CauseType,
  Deactivation,
  KillCause,
  KillEntry,
  KillTarget,
} from './contract.js';
import { leaverReason } from './views/leaver-reason.js';
import type { Leaver } from './views/leavers.js';

export const NO_CAUSES: Causes = { administrator: null, deactivations: [], isRemainder: false };

export function endOf({ expiresAtMs }: Pick<Cause, 'expiresAtMs'>): number {
  return expiresAtMs ?? Number.POSITIVE_INFINITY;
}

/** Copies only the fields of a cause, as from an entry. */
export function causeOf({ reason, by, atMs, expiresAtMs }: Cause): Cause {
  return { reason, by, atMs, ...(expiresAtMs !== undefined && { expiresAtMs }) };
}

/** The cause that ends last. Among permanent causes, that is the administrator's. */
export function longestCause({ administrator, deactivations }: Causes): Cause | undefined {
  if (administrator !== null && administrator.expiresAtMs === undefined) return administrator;
  return deactivations[0] ?? administrator ?? undefined;
}

/** The entry that enforces these causes, if there are any. */
export function entryOf(
  { kind, id }: KillTarget,
  causes: Causes,
  atMs: number,
): KillEntry | undefined {
  const cause = longestCause(causes);
  return cause && { kind, id, ...causeOf(cause), atMs };
}

/** The causes as the API lists them. */
export function listedCauses({ administrator, deactivations }: Causes): KillCause[] {
  return [
    ...(administrator === null ? [] : [{ type: 'administrator', ...administrator } as const]),
    ...deactivations.map((one) => ({ type: 'deactivation', ...causeOf(one) }) as const),
  ];
}

/** Adds the causes to an entry, unless it is an administrator's kill and nothing else. */
export function listedEntry(entry: KillEntry, causes: Causes): KillEntry {
  return causes.deactivations.length === 0 ? entry : { ...entry, causes: listedCauses(causes) };
}

export function hasCause({ administrator, deactivations }: Causes, type: CauseType): boolean {
  return type === 'administrator' ? administrator !== null : deactivations.length > 0;
}

export function withoutCause(causes: Causes, type: CauseType): Causes {
  if (type === 'deactivation') return { ...NO_CAUSES, administrator: causes.administrator };
  return { ...causes, administrator: null, isRemainder: causes.deactivations.length > 0 };
}

export function withoutExpired(causes: Causes, nowMs: number): Causes {
  const hasExpired = causes.administrator !== null && endOf(causes.administrator) <= nowMs;
  return hasExpired ? withoutCause(causes, 'administrator') : causes;
}

/** Adds a SCIM user's deactivation, or removes it after their reactivation. */
export function withLeaver(causes: Causes, leaver: Leaver): Causes {
  const { address, scimId, user, by, atMs, isBlocked } = leaver;
  const own = { address, scimId, reason: leaverReason(user), by, atMs };
  const others = causes.deactivations.filter((one) => !isSameDeactivation(one, own));
  const deactivations = isBlocked ? [...others, own] : others;
  return { ...causes, deactivations, isRemainder: causes.isRemainder && deactivations.length > 0 };
}

/** The deactivations of `other` that `causes` lacks, and its administrator's kill if longer. */
export function missingCauses(causes: Causes, other: Causes): Causes {
  const own = causes.administrator;
  const { administrator } = other;
  const isLonger = administrator !== null && (own === null || endOf(administrator) > endOf(own));
  const deactivations = other.deactivations.filter(
    (one) => !causes.deactivations.some((known) => isSameDeactivation(known, one)),
  );
  return { ...other, administrator: isLonger ? administrator : null, deactivations };
}

/** The union of two sets of causes, with the longer of the administrators' kills. */
export function mergedCauses(causes: Causes, other: Causes): Causes {
  const missing = missingCauses(causes, other);
  // A deactivation whose SCIM user is known replaces a copy that is known only by its entry.
  const known = causes.deactivations.map((own) =>
    own.scimId === null
      ? (other.deactivations.find((one) => isSameDeactivation(own, one)) ?? own)
      : own,
  );
  return {
    administrator: missing.administrator ?? causes.administrator,
    deactivations: [...known, ...missing.deactivations],
    isRemainder: causes.isRemainder || other.isRemainder,
  };
}

function isSameDeactivation(one: Deactivation, other: Deactivation): boolean {
  if (one.scimId === null || other.scimId === null) return one.reason === other.reason;
  return one.scimId === other.scimId && one.address === other.address;
}
