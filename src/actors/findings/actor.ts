/**
 * The findings actor.
 *
 * Owns the findings of secrets that gateways have seen in model calls. They are documents, so it
 * follows no stream and keeps nothing in memory.
 */
import type { ActorDefinition } from '#runtime/actors/actor.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { documentActor } from '#storage/writes/actors.js';
import { secretFindings } from './contract.js';
import { closeFinding, documentsOf, listFindings, noteFinding } from './state.js';

export function findingsActor(environment: StorageEnvironment): ActorDefinition {
  return documentActor(secretFindings, environment, () => ({
    reads: { list: (page) => listFindings(environment.store, page) },
    writes: {
      note: { rows: ({ ids: [id] }) => documentsOf(id), decide: noteFinding },
      close: { rows: ({ id }) => documentsOf(id), decide: closeFinding },
    },
  }));
}
