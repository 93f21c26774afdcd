/** Changes an API key's name, models or expiry. Its secret, limit and usage stay. */

import { httpProblems } from '#http/problems/problems.js';
import type { Rotation, StoredKey } from '#identity/api-keys.js';
import { problemError } from '#runtime/problem.js';
import { HOUR_MS, SECOND_MS } from '#runtime/time/units.js';
import { eventTime } from '#storage/writes/audit-event-kinds.js';
import { requireInOrder } from '#storage/writes/object-versions.js';
import type { ApiKey, ChangeKey } from './contract.js';
import { endingBy, isWithin, requireKey, requireNoWider, restrictionOf } from './decide.js';
import type { KeysDraft } from './draft.js';
import { TTL_SECONDS_MAX } from './schemas.js';
import { creatorOf, keyInfo, lifetimeMsOf } from './state.js';

type Terms = Pick<StoredKey, 'models' | 'expiresAtMs'>;

/**
 * Applies a change. `onlyRestricts` is set when a change that a restore from backup has lost is
 * redone from the audit log; only its restrictions then apply. If anyone but the owner sets the
 * models or expiry, the key becomes "managed", and a rotation by its owner cannot widen them.
 */
export function change(draft: KeysDraft, input: ChangeKey): ApiKey {
  const { nowMs, evidence } = draft.unit;
  const key = requireKey(draft, input);
  const terms = input.onlyRestricts ? stricterTerms(key, input) : checkedTerms(key, input, nowMs);
  if (widens(key, terms)) requireInOrder(draft.unit, input);
  const name = input.name === undefined ? key.name : evidence.mask('name', input.name);
  // The event has the requested values, so that a second redo recognizes a repeated change.
  const data = {
    key: key.id,
    user: key.user,
    name: input.name ?? key.name,
    formerName: name === key.name ? null : key.name,
    models: input.models ? [...input.models] : null,
    expiresAt: eventTime(input.expiresAtMs),
  };
  evidence.record({ kind: 'api-key.changed', by: input.by, data });
  const isByOwner = input.by.type === 'user' && input.by.id === key.user;
  const setsTerms = input.models !== undefined || input.expiresAtMs !== undefined;
  const changed: StoredKey = {
    ...key,
    ...terms,
    name,
    oldSecret: key.oldSecret && endingBy(key.oldSecret, terms.expiresAtMs),
    rotation: withLifetime(key, terms.expiresAtMs, nowMs),
    ...(setsTerms && !isByOwner && { isManaged: true }),
  };
  draft.put(changed);
  return keyInfo(changed, nowMs);
}

/**
 * Returns the key's `rotation` with the lifetime that a new expiry gives it, which the next
 * rotation renews. A key that is shortened to a week keeps a week, however old its secret is.
 */
function withLifetime(key: StoredKey, expiresAtMs: number, nowMs: number): Rotation | undefined {
  const { rotation, createdAtMs } = key;
  if (expiresAtMs === key.expiresAtMs || expiresAtMs <= nowMs) return rotation;
  if (expiresAtMs > key.expiresAtMs) {
    return rotation && { ...rotation, ttlMs: rotation.ttlMs + expiresAtMs - key.expiresAtMs };
  }
  const issue = rotation ?? { atMs: createdAtMs, user: creatorOf(key), isManaged: false };
  return { ...issue, ttlMs: Math.min(lifetimeMsOf(key), expiresAtMs - nowMs) };
}

function widens({ models: before, expiresAtMs }: Terms, after: Terms): boolean {
  const isNew = (model: string) => before?.every((allowed) => !isWithin(model, allowed));
  return after.expiresAtMs > expiresAtMs || (after.models ?? ['*']).some(isNew);
}

/** Throws if the caller may not set these terms. */
function checkedTerms(key: StoredKey, input: ChangeKey, nowMs: number): Terms {
  const { models, expiresAtMs = key.expiresAtMs, ofUser } = input;
  const invalid = (detail: string) => problemError(httpProblems.validation_failed, detail);
  if (nowMs >= key.expiresAtMs && (models !== undefined || input.expiresAtMs !== undefined)) {
    throw invalid('The key has expired. Rotate it to give it other models or a new expiry.');
  }
  if (input.expiresAtMs !== undefined && expiresAtMs <= nowMs) {
    throw invalid('The expiry must be in the future. To end the key now, revoke it.');
  }
  // The hour allows for a client whose clock is ahead.
  if (expiresAtMs > nowMs + TTL_SECONDS_MAX * SECOND_MS + HOUR_MS) {
    throw invalid('The expiry must be within 366 days.');
  }
  if (ofUser !== undefined) {
    requireNoWider(key, models ?? []);
    if (expiresAtMs > key.expiresAtMs) {
      throw problemError(httpProblems.role_missing, 'Only an administrator can extend a key.');
    }
  }
  return { expiresAtMs, models: restrictionOf(models ?? key.models) };
}

/** The fields of a change that take something from the key, reduced to that. Undefined if none. */
export function restrictingPart(key: Terms, change: ChangeKey): Partial<Terms> | undefined {
  const { models, expiresAtMs } = stricterTerms(key, change);
  const endsSooner = expiresAtMs < key.expiresAtMs;
  // A list that shares no model with the key's has no part that only restricts.
  const losesModels = widens({ ...key, models }, key) && !widens(key, { ...key, models });
  if (!endsSooner && !losesModels) return undefined;
  return { ...(endsSooner && { expiresAtMs }), ...(losesModels && { models }) };
}

/** Takes from a change only what restricts the key. */
function stricterTerms(key: Terms, change: Pick<ChangeKey, keyof Terms>): Terms {
  const expiresAtMs = Math.min(key.expiresAtMs, change.expiresAtMs ?? Infinity);
  const current = key.models;
  const wanted = restrictionOf(change.models);
  if (current === undefined || wanted === undefined)
    return { expiresAtMs, models: current ?? wanted };
  const within = (list: readonly string[], other: readonly string[]): string[] =>
    list.filter((one) => other.some((allowed) => isWithin(one, allowed)));
  const common = [...new Set([...within(wanted, current), ...within(current, wanted)])];
  // A list cannot be empty, and the models that the change took away must not return.
  return { expiresAtMs, models: common.length > 0 ? common : wanted };
}
