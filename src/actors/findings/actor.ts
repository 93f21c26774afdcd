/**
 * The findings actor.
 *
 * Owns the findings of secrets that gateways have seen in model calls. They are documents, so it
 * follows no stream and keeps nothing in memory.
 */
import type { ActorDefinition } from '#runtime/actors/actor.js';
import { type StorageEnvironment, streamActor } from '#storage/writes/actors.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { secretFindings } from './contract.js';
import { closeFinding, documentsOf, listFindings, noteFinding } from './state.js';

export function findingsActor(environment: StorageEnvironment): ActorDefinition {
  return streamActor(secretFindings, environment, () => ({
    follows: [],
    emptyState: () => null,
    apply: () => undefined,
    reads: { list: (_state, page) => listFindings(environment.store, page) },
    draft: (_state: null, unit: OpenUnitOfWork) => unit,
    writes: {
      note: { rows: ({ ids: [id] }) => documentsOf(id), decide: noteFinding },
      close: { rows: ({ id }) => documentsOf(id), decide: closeFinding },
    },
    inspect: () => ({}),
  }));
}
