import { DocumentKind } from '#storage/writes/document-kind.js';
import { onEachBackend } from '../../fixtures/replicas/each-backend.js';

const KEPT_MS = 600_000;
// A declared name, because the fixtures reject any other.
const COUNTS = new DocumentKind<number[]>('call-trial', KEPT_MS);
const WANTED = { actors: [] };

onEachBackend('concurrent updates of a document are all kept', WANTED, async (one, two, t) => {
  const add = ({ store }: typeof one, value: number) =>
    COUNTS.update(store, ['a'], (stored) => [...(stored ?? []), value].sort());
  await Promise.all([one, two, one, two].map(add));
  t.strictSame([...(await COUNTS.read(two.store, ['a', 'missing']))], [['a', [0, 1, 2, 3]]]);
});

onEachBackend('an update stores, keeps or deletes each one', WANTED, async ({ store }, _two, t) => {
  let expiresAtMs = 0;
  await COUNTS.update(store, ['kept', 'deleted'], (_stored, { nowMs }) => {
    expiresAtMs = nowMs + KEPT_MS;
    return [1];
  });
  await COUNTS.update(store, ['kept', 'deleted', 'missing'], (_stored, { id }) =>
    id === 'kept' ? undefined : null,
  );
  t.strictSame(await store.listDocuments(COUNTS.name, '', 10), [
    { ...COUNTS.key('kept'), version: 1, body: '[1]', expiresAtMs },
  ]);
});
