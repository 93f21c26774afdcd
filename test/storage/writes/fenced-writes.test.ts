/** A stream actor's fenced writes, on both backends. */
import { actor, write } from '#runtime/actors/contract.js';
import type { UnderTerm } from '#runtime/leases/lease.js';
import type { StorageEnvironment } from '#storage/writes/actor-parts.js';
import { streamActor } from '#storage/writes/actors.js';
import type { OpenUnitOfWork } from '#storage/writes/unit-of-work.js';
import { codeOf } from '../../fixtures/postgres/stores.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';

const notes = actor(
  'notes',
  { threadIndex: 0 },
  {
    plain: write<{ id: string }, boolean>(),
    led: write<{ id: string } & UnderTerm, boolean>({ fenced: true }),
  },
);

function note(unit: OpenUnitOfWork, { id }: { id: string }): boolean {
  unit.putDocument({ kind: 'term', id }, '{}', null);
  return true;
}

const notesActor = (environment: StorageEnvironment) =>
  streamActor(notes, environment, () => ({
    emptyState: () => undefined,
    reads: {},
    draft: (_state: undefined, unit: OpenUnitOfWork) => unit,
    writes: { plain: note, led: note },
    inspect: () => ({}),
  }));

onEachBackend(
  'a deposed leader’s write fails alone',
  { actors: [notesActor] },
  async (one, _two, t) => {
    const old = await one.lead('controller');
    const { plain, led } = one.ask(notes);
    t.equal(await led({ id: 'a', fence: old }), true);
    const current = await one.lead('controller');
    const batch = await Promise.all([
      plain({ id: 'b' }),
      codeOf(() => led({ id: 'c', fence: old })),
      led({ id: 'd', fence: current }),
      plain({ id: 'e' }),
    ]);
    t.strictSame(batch, [true, 'fenced', true, true]);
    const stored = await one.store.listDocuments('term', '', 10);
    t.strictSame(
      stored.map(({ id }) => id),
      ['a', 'b', 'd', 'e'],
    );
  },
);
