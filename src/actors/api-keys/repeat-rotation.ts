/**
 * Repeats a rotation of an API key that was lost when storage was restored from a backup.
 *
 * The restore brings back the secret that the rotation had replaced, perhaps because it had leaked.
 * The rotation’s audit record shows when that secret should end, but does not have the new secret.
 * So the replaced secret gets its end time again, and the key is left without a usable new secret
 * until someone rotates it. If the key has already got a newer secret, that one keeps working.
 */

import type { OldSecret, StoredKey } from '#identity/api-keys.js';
import { digestOf, mintSecret } from '#identity/secrets.js';
import { SECOND_MS } from '#runtime/time/units.js';
import { eventTime } from '#storage/writes/audit-event-kinds.js';
import type { ApiKey, RepeatRotation } from './contract.js';
import { currentSecretOf, endingBy, eventData, requireKey, restrictionOf } from './decide.js';
import type { KeysDraft } from './draft.js';
import { TTL_SECONDS_MAX } from './schemas.js';
import { issuedAtMsOf, keyInfo, lifetimeMsOf } from './state.js';

export function repeatRotation(draft: KeysDraft, lost: RepeatRotation): ApiKey {
  const { nowMs, evidence } = draft.unit;
  const key = requireKey(draft, lost);
  const hasNewerSecret = issuedAtMsOf(key) >= lost.rotatedAtMs || isRetryOfLast(key, lost);
  const repeated = {
    ...(hasNewerSecret ? withOldSecretEnded(key, lost) : withSecretLost(draft, key, lost)),
    // A rotation can narrow the key's models. One that allowed all of them is a lost grant.
    models: restrictionOf(lost.models ?? key.models),
  };
  // The event has the lost rotation's values, so that a later redo recognizes it.
  const data = {
    ...eventData({ ...key, expiresAtMs: lost.expiresAtMs, models: lost.models }),
    oldSecretExpiresAt: eventTime(lost.oldSecretExpiresAtMs),
    repeats: eventTime(lost.rotatedAtMs),
  };
  evidence.record({ kind: 'api-key.rotated', by: lost.by, data });
  draft.put(repeated);
  return keyInfo(repeated, nowMs);
}

/**
 * Whether `lost` is a retry of the last repeated rotation. A retried request records a second event
 * with the same terms, and ends no further secret.
 */
function isRetryOfLast(
  { rotation, expiresAtMs, oldSecret }: StoredKey,
  lost: RepeatRotation,
): boolean {
  return (
    rotation?.isSecretLost === true &&
    expiresAtMs === lost.expiresAtMs &&
    // Two rotations have the same terms if the key's expiry has cut both overlaps short.
    expiresAtMs !== lost.oldSecretExpiresAtMs &&
    oldSecret?.expiresAtMs === lost.oldSecretExpiresAtMs
  );
}

/** Replaces the current secret with one that is discarded, so that every release rejects it. */
function withSecretLost(draft: KeysDraft, key: StoredKey, lost: RepeatRotation): StoredKey {
  const { nowMs } = draft.unit;
  return {
    ...key,
    digest: digestOf(mintSecret('key', draft.random)),
    expiresAtMs: Math.min(lost.expiresAtMs, nowMs + TTL_SECONDS_MAX * SECOND_MS),
    oldSecret: ended(currentSecretOf(key), lost),
    rotation: {
      atMs: Math.min(lost.rotatedAtMs, nowMs),
      // The owner keeps the key's usual lifetime, and the rights that they had.
      ttlMs: lifetimeMsOf(key),
      isManaged: key.rotation?.isManaged ?? false,
      isSecretLost: true,
    },
    lastRejectedAtMs: undefined,
  };
}

/**
 * Ends only the old secret, if it predates the lost rotation. The current secret was issued after
 * the restore, and keeps working.
 */
function withOldSecretEnded(key: StoredKey, lost: RepeatRotation): StoredKey {
  const { oldSecret } = key;
  if (oldSecret === undefined || (oldSecret.issuedAtMs ?? 0) >= lost.rotatedAtMs) return key;
  return { ...key, oldSecret: ended(oldSecret, lost) };
}

function ended(secret: OldSecret, { oldSecretExpiresAtMs }: RepeatRotation): OldSecret | undefined {
  return oldSecretExpiresAtMs === undefined ? undefined : endingBy(secret, oldSecretExpiresAtMs);
}
