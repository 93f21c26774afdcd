/**
 * An actor that only records audit events: each write is one event, and all queued writes form one
 * unit of work, as in the decision actor's write queue.
 */
import type { ActorCall } from '#runtime/actors/actor.js';
import { ActorHost } from '#runtime/actors/actor-host.js';
import { askForValue } from '#runtime/actors/ask.js';
import type { EvidenceEvent } from '#storage/evidence-store.js';
import type { Position, Store } from '#storage/store.js';
import { environment } from './evidence-on-postgres.js';

const ACTOR = 'recording';

export interface RecordingActor {
  /** Resolves with the ref once the event is durable. */
  record(event: EvidenceEvent): Promise<string>;
  close(): Promise<void>;
}

export async function openRecordingActor(store: Store): Promise<RecordingActor> {
  let position: Position = { epoch: '', serverStart: '', cursors: {} };
  const commit = async (batch: readonly ActorCall[]): Promise<string[]> => {
    const evidence = batch.map(({ payload }) => payload as EvidenceEvent);
    ({ position } = await store.commit({ streams: [], position }, () => ({ evidence })));
    return evidence.map(({ ref }) => ref);
  };
  const definition = {
    name: ACTOR,
    isWrite: () => true,
    create: () => ({
      open: async () => {
        position = await store.position();
      },
      refresh: () => undefined,
      read: () => undefined,
      write: commit,
      close: async () => undefined,
      inspect: () => ({}),
    }),
  };
  const host = new ActorHost([definition], { ...environment, onExhausted: () => undefined });
  await host.open();
  const ref = host.localRef(ACTOR);
  return {
    record: (event) => askForValue<string>(ref, 'record', event),
    close: () => host.close(),
  };
}
