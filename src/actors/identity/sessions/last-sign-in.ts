/** The writes to the `sign-ins` stream: a user's groups, and extensions of their maximum age. */
import { teamsFile } from '../../../policy/files/teams-file.js';
import type { AcceptedSettings } from '../../../writes/accepted-settings.js';
import { eventTime, SERVER } from '../../../writes/audit-event-kinds.js';
import { afterSignIn, extensionRecord, signInRecord } from '../directory/sign-ins.js';
import type { ExtendSignIns, SignIn } from './contract.js';
import type { SessionsDraft } from './draft.js';
import type { SessionsState } from './state.js';

/** When a maximum age is first set, users get at most this long to notice the warnings. */
const GRACE_MS = 7 * 86_400_000;

/** A link without groups says nothing about its user's groups, so it renews and ends nothing. */
export function recordSignIn(draft: SessionsDraft, input: SignIn): void {
  const { user, groups, provider, lacksGroups = false } = input;
  if (provider === undefined && groups.length === 0) return;
  const { unit, state, signIns } = draft;
  const before =
    signIns.get(user) ?? state.peopleGroups.signIns.latest(state.bindings.namesOf(user));
  const last = afterSignIn(before, { user, groups, signedInAtMs: unit.nowMs }, !lacksGroups);
  signIns.set(user, last);
  unit.append(signInRecord(last, unit.format));
}

/** Replaces any earlier extension, so it can also shorten one. Returns its end. */
export function extendSignIns({ unit }: SessionsDraft, { ms, reason, by }: ExtendSignIns): number {
  const untilMs = unit.nowMs + ms;
  const data = { until: eventTime(untilMs), reason };
  unit.evidence.record({ kind: 'sign-ins.extended', by, data });
  unit.append(extensionRecord(untilMs, unit.format));
  return untilMs;
}

/** Undefined unless a maximum age is set for the first time. */
export function dueGraceMs(state: SessionsState, settings: AcceptedSettings): number | undefined {
  const maxAgeMs = settings.of(teamsFile).signInGroups?.maxAgeMs;
  const isFirst = maxAgeMs !== undefined && state.peopleGroups.signIns.notDueBeforeMs === undefined;
  return isFirst ? Math.min(maxAgeMs, GRACE_MS) : undefined;
}

/** Checks again under the lock, because every replica tries this. */
export function beginGrace(draft: SessionsDraft, ms: number): void {
  if (draft.state.peopleGroups.signIns.notDueBeforeMs !== undefined) return;
  extendSignIns(draft, { ms, reason: 'signInMaxAge was set for the first time.', by: SERVER });
}
