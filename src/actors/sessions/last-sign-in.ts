/**
 * Records each user's last sign-in and its groups, in the `sign-ins` stream. A user's devices stop
 * working when that sign-in is too old, unless an extension covers it.
 */

import { teamsFile } from '#policy/files/teams-file.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { AcceptedSettings } from '#storage/writes/accepted-settings.js';
import { eventTime, SERVER } from '#storage/writes/audit-event-kinds.js';
import { requireInOrder } from '#storage/writes/object-versions.js';
import {
  afterSignIn,
  DEFAULT_MAX_AGE_MS,
  type Extension,
  extensionRecord,
  limitRecord,
  signInRecord,
} from '../directory/views/sign-ins.js';
import type { ExtendSignIns, SignIn } from './contract.js';
import type { SessionsDraft } from './draft.js';
import type { SessionsState } from './views/state.js';

/** When a maximum age is first set, users get at most this long to notice the warnings. */
const GRACE_MS = 7 * DAY_MS;
/** How long a sign-in can have been overdue, and still be extended. */
const OVERDUE_MS_MAX = 7 * DAY_MS;

/**
 * Records a sign-in. A link without groups says nothing about its user's groups, so it renews and
 * ends nothing.
 */
export function recordSignIn(draft: SessionsDraft, input: SignIn): void {
  const { user, groups, provider, lacksGroups = false } = input;
  if (provider === undefined && groups.length === 0) return;
  const { unit, state, signIns } = draft;
  const before =
    signIns.get(user) ?? state.peopleGroups.signIns.latest(state.bindings.namesOf(user));
  const last = afterSignIn(before, { user, groups, signedInAtMs: unit.nowMs }, !lacksGroups);
  signIns.set(user, last);
  unit.append(signInRecord(last));
}

/**
 * Extends all sign-ins, and returns the end. It replaces any earlier extension, so it can also
 * shorten one.
 */
export function extendSignIns(draft: SessionsDraft, input: ExtendSignIns): number {
  const { unit, signInMaxAgeMs } = draft;
  const { extension, limit, hasDefault } = draft.state.peopleGroups.signIns;
  const ofDefault = signInMaxAgeMs === undefined && hasDefault ? limit : undefined;
  const untilMs = unit.nowMs + input.ms;
  if (untilMs > ((ofDefault ?? extension)?.untilMs ?? 0)) requireInOrder(unit, input);
  const data = { until: eventTime(untilMs), reason: input.reason };
  unit.evidence.record({ kind: 'sign-ins.extended', by: input.by, data });
  if (ofDefault === undefined) {
    const coversSinceMs = coveredSinceMs(unit.nowMs, extension, signInMaxAgeMs);
    unit.append(extensionRecord({ untilMs, coversSinceMs }));
  } else {
    const coversSinceMs = coveredSinceMs(unit.nowMs, ofDefault, DEFAULT_MAX_AGE_MS);
    unit.append(limitRecord({ ...ofDefault, untilMs, coversSinceMs }));
  }
  return untilMs;
}

/**
 * Returns the oldest sign-in time that an extension covers. An outage must not revive the laptops
 * of users who left long before it.
 */
function coveredSinceMs(nowMs: number, earlier?: Extension, maxAgeMs?: number): number {
  if (earlier === undefined || maxAgeMs === undefined) return 0;
  const dueSinceMs = nowMs - OVERDUE_MS_MAX;
  const sinceMs = dueSinceMs - maxAgeMs;
  return earlier.untilMs >= dueSinceMs ? Math.min(sinceMs, earlier.coversSinceMs) : sinceMs;
}

/** Returns the grace period that is due when a maximum age is set for the first time. */
export function dueGraceMs(state: SessionsState, settings: AcceptedSettings): number | undefined {
  const maxAgeMs = settings.of(teamsFile).signInMaxAgeMs;
  const isFirst = maxAgeMs !== undefined && state.peopleGroups.signIns.extension === undefined;
  return isFirst ? Math.min(maxAgeMs, GRACE_MS) : undefined;
}

/** Begins the grace period. Every replica tries this, so it checks again under the lock. */
export function beginGrace(draft: SessionsDraft, ms: number): void {
  if (draft.state.peopleGroups.signIns.extension !== undefined) return;
  extendSignIns(draft, { ms, reason: 'signInMaxAge was set for the first time.', by: SERVER });
}

/**
 * Starts or ends the default maximum age. Every replica tries this, so it checks under the lock.
 */
export function setDefault({ state, unit, signInMaxAgeMs }: SessionsDraft, applies: boolean): void {
  const { limit, extension, hasDefault } = state.peopleGroups.signIns;
  if (limit !== undefined && hasDefault === applies) return;
  // A maximum age that is older than this record has not covered keys, so they get time to adjust.
  const hadMaxAge = signInMaxAgeMs !== undefined && extension !== undefined;
  const keysUntilMs = limit?.keysUntilMs ?? (hadMaxAge ? unit.nowMs + DEFAULT_MAX_AGE_MS : 0);
  const defaultSinceMs = applies ? unit.nowMs : null;
  const oldestValidMs = unit.nowMs - DEFAULT_MAX_AGE_MS;
  const hasExpiredAny = (limit?.defaultSinceMs ?? Infinity) <= oldestValidMs;
  const expiredBeforeMs = hasExpiredAny ? oldestValidMs : (limit?.expiredBeforeMs ?? 0);
  const noExtension = { untilMs: 0, coversSinceMs: 0 };
  unit.append(limitRecord({ defaultSinceMs, keysUntilMs, expiredBeforeMs, ...noExtension }));
}
