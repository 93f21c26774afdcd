/**
 * Stores safety stops: the conversations that a provider's safety system has stopped in the last
 * day, in one document per user or agent. The calls' own records are not enough, because they can
 * be displaced, and cause neither an audit event nor a notification.
 */

import { DAY_MS } from '#runtime/time/units.js';
import type { DocumentKey, Store } from '#storage/store.js';
import { DocumentKind } from '#storage/writes/document-kind.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import type { NoteStop, SafetyStop } from './contract.js';
import { ownerIdOf } from './ids.js';

const KEPT_MS = DAY_MS;
/** The most stops per owner and day, which bounds the audit events of a caller in a loop. */
const OWNER_STOPS_MAX = 20;
/** The most owners whose stops are read. The overview names only a few. */
const OWNERS_MAX = 200;

const STOPS = new DocumentKind<SafetyStop[]>('safety-stops', KEPT_MS);

export function stopsDocumentOf(stop: SafetyStop): DocumentKey {
  return STOPS.key(ownerIdOf(stop));
}

export async function listStops(store: Store, nowMs: number): Promise<SafetyStop[]> {
  const documents = await STOPS.list(store, '', OWNERS_MAX);
  return recent([...documents.values()].flat(), nowMs).sort((one, other) => other.atMs - one.atMs);
}

export function noteStop(unit: OpenUnitOfWork, { stop, by }: NoteStop): null {
  const owner = ownerIdOf(stop);
  const stops = recent(STOPS.get(unit, owner) ?? [], unit.nowMs);
  // The client chooses its session's ID, so it is masked.
  const session = stop.session && unit.evidence.mask('session', stop.session);
  const isKnown = stops.some((one) => one.session === session && one.agent === stop.agent);
  if (isKnown || stops.length >= OWNER_STOPS_MAX) return null;
  // A record can arrive days late, after an outage, and is then still shown for a day.
  STOPS.put(unit, owner, [...stops, { ...stop, session, atMs: unit.nowMs }]);
  const data = {
    user: stop.user ?? null,
    agent: stop.agent ?? null,
    session: session ?? null,
    provider: stop.provider ?? null,
    requestId: stop.requestId,
  };
  unit.evidence.record({ kind: 'conversation.stopped', by, data });
  return null;
}

function recent(stops: readonly SafetyStop[], nowMs: number): SafetyStop[] {
  return stops.filter(({ atMs }) => nowMs - atMs < KEPT_MS);
}
