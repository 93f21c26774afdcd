/**
 * Records that an operator has acknowledged the writes that a failover or restore lost. The
 * overview then stops reporting `writes_lost`.
 */
import type { Party } from '#audit/format/event.js';
import { fromJson } from '#runtime/json.js';
import { DAY_MS } from '#runtime/time/units.js';
import { type Loss, lossKey, openLosses } from '#storage/lost-writes.js';
import type { DocumentChange, Store } from '#storage/store.js';
import { eventTime } from '#storage/writes/audit-event-kinds.js';
import type { EvidenceRecorder } from '#storage/writes/audit-recorder.js';
import { BatchEvidence } from '#storage/writes/batch-audit.js';
import type { AcceptedLosses } from '../contract.js';

/**
 * An accepted loss is kept for longer than a replica stays cut off without being restarted, so that
 * such a replica does not report it again.
 */
const ACCEPTED_KEPT_MS = 30 * DAY_MS;

export async function acceptLosses(
  store: Store,
  recorder: EvidenceRecorder,
  by: Party,
): Promise<AcceptedLosses> {
  const keys = (await openLosses(store)).map(({ epoch }) => lossKey(epoch));
  let result: AcceptedLosses = { accepted: 0 };
  if (keys.length === 0) return result;
  const work = { streams: [], position: await store.position(), documents: keys };
  await store.commit(work, ({ documents, storeTimeMs }) => {
    const audit = new BatchEvidence(recorder, storeTimeMs);
    const changes: DocumentChange[] = [];
    for (const document of documents.values()) {
      const loss = fromJson(document.body) as Loss;
      if (loss.isAccepted) continue;
      const data = { epoch: loss.epoch, noticedAt: eventTime(loss.noticedAtMs) };
      audit.record({ kind: 'store.loss-accepted', by, data });
      const body = JSON.stringify({ ...loss, isAccepted: true } satisfies Loss);
      const expiresAtMs = storeTimeMs + ACCEPTED_KEPT_MS;
      changes.push({ op: 'put', ...lossKey(loss.epoch), body, expiresAtMs });
    }
    result = { accepted: changes.length, ref: audit.events[0]?.ref };
    return { documents: changes, evidence: audit.events };
  });
  return result;
}
