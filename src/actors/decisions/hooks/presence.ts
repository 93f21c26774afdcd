/**
 * Detects coding agents that run tools without their hook. Each hook call notes the time for its
 * session. A gateway reports when a session has had successful tool calls, and if no hook call came
 * in that period, the device or workload is flagged. A device's next hook call clears its flag.
 */

import { fromJson } from '#runtime/json.js';
import { DAY_MS, HOUR_MS } from '#runtime/time/units.js';
import { type DocumentKey, newRow, type RowKey, type Store } from '#storage/store.js';
import { SERVER } from '#storage/writes/audit-event-kinds.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { HookSession, JobSession, MissingHook, ToolResults } from './contract.js';

const SESSION_KIND = 'hook-session';
const MISSING_KIND = 'missing-hook';
/**
 * The flag of a workload. It has its own kind, as release 1.5 expects a device in `MISSING_KIND`.
 */
const MISSING_IN_JOB_KIND = 'missing-job-hook';
/** Marks a session that was flagged. Unlike `wasFlagged`, no hook call can overwrite it. */
const FLAGGED_KIND = 'flagged-hook-session';
/** A session's time is rewritten at most this often. */
const NOTED_EVERY_MS = 10_000;
/** The slack of a check. It covers `NOTED_EVERY_MS`, and the delay of a gateway's report. */
const MARGIN_MS = 30_000;
/** The longest period that a report can cover. */
export const WITHIN_MS_MAX = HOUR_MS;
const SESSION_KEPT_MS = 2 * WITHIN_MS_MAX;
/** Expires the flag of a device that is no longer used. */
const MISSING_KEPT_MS = 7 * DAY_MS;
/** No hook call clears a workload's flag, so it must expire soon after a repair. */
const MISSING_IN_JOB_KEPT_MS = DAY_MS;
const MISSING_LISTED_MAX = 100;

interface SessionState {
  /** The time of the session's last hook call, or 0 if it has had none. */
  readonly hookAtMs: number;
  /** Version 1.3 knows only this mark. */
  readonly wasFlagged?: boolean;
}

export function sessionKey(of: HookSession): DocumentKey {
  const owner = 'workload' in of ? `workload:${of.workload}` : `${of.device} ${of.agent}`;
  return { kind: SESSION_KIND, id: `${owner} ${of.session}` };
}

function missingKey(of: HookSession): RowKey {
  if ('workload' in of) return newRow({ kind: MISSING_IN_JOB_KIND, id: of.workload });
  return newRow({ kind: MISSING_KIND, id: `${of.device} ${of.agent}` });
}

function flaggedKey(of: HookSession): RowKey {
  return newRow({ kind: FLAGGED_KIND, id: sessionKey(of).id });
}

/**
 * The rows of `noteHook`. Every replica rewrites a session's time, so comparing it would make most
 * commits lock first. An outdated copy only causes a write that was not due yet.
 */
export function presenceKeys(of: HookSession): RowKey[] {
  return [{ isOverwritten: true, ...sessionKey(of) }, missingKey(of)];
}

export function noteHook(unit: OpenUnitOfWork, of: HookSession): true {
  const state = stateOf(unit.document(sessionKey(of)));
  if (unit.nowMs - state.hookAtMs >= NOTED_EVERY_MS) {
    put(unit, sessionKey(of), { ...state, hookAtMs: unit.nowMs });
  }
  // A workload has many runs, and one with a hook says nothing about the others.
  const isCleared = !('workload' in of) && unit.document(missingKey(of)) !== undefined;
  if (isCleared) unit.deleteDocument(missingKey(of));
  return true;
}

/** Whether the session's document shows a hook call in the period of the report. */
export function hasRunHook(body: string | undefined, withinMs: number, nowMs: number): boolean {
  return stateOf(body).hookAtMs >= nowMs - withinMs - MARGIN_MS;
}

/** The rows of `flagUnlessHooked`. */
export function flagKeys(of: HookSession): RowKey[] {
  return [sessionKey(of), missingKey(of), flaggedKey(of)];
}

export function flagUnlessHooked(unit: OpenUnitOfWork, { withinMs, ...of }: ToolResults): boolean {
  const body = unit.document(sessionKey(of));
  const { nowMs } = unit;
  if (hasRunHook(body, withinMs, nowMs)) return false;
  const state = stateOf(body);
  // Audit once per session: another session's hook may clear the flag between reports.
  const wasFlagged = state.wasFlagged || unit.document(flaggedKey(of)) !== undefined;
  if (!wasFlagged) {
    const repeated = unit.document(missingKey(of)) !== undefined;
    // Each run is recorded, because one misconfigured job can keep its workload flagged for weeks.
    if ('workload' in of) {
      unit.evidence.record({ kind: 'job-hook.missing', by: SERVER, data: { ...of, repeated } });
    } else if (!repeated) {
      unit.evidence.record({ kind: 'hook.missing', by: SERVER, data: of });
    }
  }
  put(unit, sessionKey(of), { ...state, wasFlagged: true });
  unit.putDocument(flaggedKey(of), '{}', nowMs + SESSION_KEPT_MS);
  const keptMs = 'workload' in of ? MISSING_IN_JOB_KEPT_MS : MISSING_KEPT_MS;
  unit.putDocument(missingKey(of), JSON.stringify({ ...of, atMs: nowMs }), nowMs + keptMs);
  return true;
}

export async function missingHooks(store: Store): Promise<MissingHook[]> {
  const lists = [MISSING_IN_JOB_KIND, MISSING_KIND].map((kind) =>
    store.listDocuments(kind, '', MISSING_LISTED_MAX),
  );
  return (await Promise.all(lists)).flat().map(({ body }) => fromJson(body) as MissingHook);
}

export async function flaggedSessions(
  store: Store,
  sessions: readonly JobSession[],
): Promise<string[]> {
  const flagged = new Set((await store.documents(sessions.map(flaggedKey))).map(({ id }) => id));
  return sessions.filter((one) => flagged.has(flaggedKey(one).id)).map(({ session }) => session);
}

function stateOf(body: string | undefined): SessionState {
  return fromJson(body ?? '{"hookAtMs":0}') as SessionState;
}

function put(unit: OpenUnitOfWork, key: DocumentKey, state: SessionState): void {
  unit.putDocument(key, JSON.stringify(state), unit.nowMs + SESSION_KEPT_MS);
}
