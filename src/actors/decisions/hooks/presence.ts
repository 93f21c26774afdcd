/** Tracks when each session last ran its hook, and flags devices that ran tools without it. */

import { fromJson } from '#runtime/json.js';
import type { DocumentKey, Store } from '#storage/store.js';
import { SERVER } from '#storage/writes/audit-event-kinds.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { HookSession, MissingHook, ToolResults } from './contract.js';

const SESSION_KIND = 'hook-session';
const MISSING_KIND = 'missing-hook';
/** A session's time is rewritten at most this often. */
const NOTED_EVERY_MS = 10_000;
/** Covers `NOTED_EVERY_MS`, and the time that a gateway's report can take to arrive. */
const MARGIN_MS = 30_000;
/** The longest period that a report can cover. */
export const WITHIN_MS_MAX = 3_600_000;
const SESSION_KEPT_MS = 2 * WITHIN_MS_MAX;
/** Expires the flag of a device that is no longer used. */
const MISSING_KEPT_MS = 7 * 86_400_000;
const MISSING_LISTED_MAX = 100;

interface SessionState {
  /** 0 if it has had no hook call. */
  readonly hookAtMs: number;
  readonly wasFlagged?: boolean;
}

/** The documents that `noteHook` and `checkHook` must have locked. */
export function presenceKeys({ device, agent, session }: HookSession): [DocumentKey, DocumentKey] {
  return [
    { kind: SESSION_KIND, id: `${device} ${agent} ${session}` },
    { kind: MISSING_KIND, id: `${device} ${agent}` },
  ];
}

export function noteHook(unit: OpenUnitOfWork, of: HookSession): true {
  const [sessionKey, missingKey] = presenceKeys(of);
  const state = stateOf(unit, sessionKey);
  if (unit.nowMs - state.hookAtMs >= NOTED_EVERY_MS) {
    put(unit, sessionKey, { ...state, hookAtMs: unit.nowMs });
  }
  if (unit.document(missingKey) !== undefined) unit.deleteDocument(missingKey);
  return true;
}

export function checkHook(unit: OpenUnitOfWork, { withinMs, ...of }: ToolResults): boolean {
  const [sessionKey, missingKey] = presenceKeys(of);
  const state = stateOf(unit, sessionKey);
  const { nowMs } = unit;
  if (state.hookAtMs >= nowMs - withinMs - MARGIN_MS) return false;
  // Audit once per session: another session's hook may clear the flag between reports.
  if (unit.document(missingKey) === undefined && !state.wasFlagged) {
    unit.evidence.record({ kind: 'hook.missing', by: SERVER, data: of });
  }
  put(unit, sessionKey, { ...state, wasFlagged: true });
  unit.putDocument(missingKey, JSON.stringify({ ...of, atMs: nowMs }), nowMs + MISSING_KEPT_MS);
  return true;
}

export async function missingHooks(store: Store): Promise<MissingHook[]> {
  const documents = await store.listDocuments(MISSING_KIND, '', MISSING_LISTED_MAX);
  return documents.map(({ body }) => fromJson(body) as MissingHook);
}

function stateOf(unit: OpenUnitOfWork, key: DocumentKey): SessionState {
  return fromJson(unit.document(key) ?? '{"hookAtMs":0}') as SessionState;
}

function put(unit: OpenUnitOfWork, key: DocumentKey, state: SessionState): void {
  unit.putDocument(key, JSON.stringify(state), unit.nowMs + SESSION_KEPT_MS);
}
