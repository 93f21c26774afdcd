/**
 * The findings actor keeps track of secrets that gateways have seen in model calls, so that their
 * owners can rotate them. A finding is open if the secret reached a provider, hidden if the gateway
 * replaced it, and closed once a user marks it as rotated or harmless.
 *
 * Owns the findings, the marks of harmless values, and the conversations that a provider's safety
 * system has stopped. All are documents, so it follows no stream and keeps nothing in memory.
 */

import type { ActorDefinition } from '#runtime/actors/actor.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { documentActor } from '#storage/writes/actors.js';
import { secretFindings } from './contract.js';
import { sealedFingerprintsOf } from './details.js';
import { allFingerprints, createKey, KEY_DOCUMENT, readKey } from './harmless.js';
import { listStops, noteStop, stopsDocumentOf } from './safety-stops.js';
import {
  closeFinding,
  documentsOf,
  listFindings,
  listHarmless,
  listHidden,
  noteFinding,
  unmarkValue,
} from './state.js';

export function findingsActor(environment: StorageEnvironment): ActorDefinition {
  return documentActor(secretFindings, environment, () => ({
    reads: {
      list: (page) => listFindings(environment.store, page),
      listHidden: (page) => listHidden(environment.store, page),
      listHarmless: (page) => listHarmless(environment.store, page),
      harmlessFingerprints: () => allFingerprints(environment.store),
      sealedFingerprints: (id) => sealedFingerprintsOf(environment.store, id),
      fingerprintKey: () => readKey(environment.store),
      stops: (nowMs) => listStops(environment.store, nowMs),
    },
    writes: {
      note: { rows: ({ ids: [id] }) => documentsOf(id), decide: noteFinding },
      close: { rows: ({ id }) => [...documentsOf(id), KEY_DOCUMENT], decide: closeFinding },
      unmark: { rows: ({ id }) => [...documentsOf(id), KEY_DOCUMENT], decide: unmarkValue },
      createFingerprintKey: { rows: () => [KEY_DOCUMENT], decide: createKey },
      noteStop: { rows: ({ stop }) => [stopsDocumentOf(stop)], decide: noteStop },
    },
  }));
}
