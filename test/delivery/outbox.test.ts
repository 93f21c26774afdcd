/** The order in which an outbox delivers, across failures and leadership terms. */
import t from 'tap';
import { Outbox } from '#delivery/outbox/outbox.js';
import { CodedError } from '#runtime/failure.js';
import type { ActiveTerm } from '#runtime/leases/thread-terms.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { ModelDatabase } from '../simulation/model/model-database.js';
import { ModelLeases } from '../simulation/model/model-leases.js';
import { ModelStore } from '../simulation/model/model-store.js';
import { SimulatedClock } from '../simulation/simulated-clock.js';

t.test('jobs of one subject keep their order when a term ends during an outage', async (t) => {
  const clock = new SimulatedClock();
  const database = new ModelDatabase(clock, systemRandom);
  const store = new ModelStore(database);
  const leases = new ModelLeases(database);
  const ids = ['a.1', 'a.2', 'b.1', 'b.2'];
  const documents = ids.map(
    (id) => ({ op: 'put', kind: 'job', id, body: '', expiresAtMs: null }) as const,
  );
  await store.commit({ streams: [], position: await store.position() }, () => ({ documents }));
  const attempts: string[] = [];
  let isDown = true;
  const terms = { follow: () => async () => undefined };
  const outbox = new Outbox(
    { store, clock, random: systemRandom, log: silentLog, terms },
    {
      name: 'test',
      kind: 'job',
      isConfigured: () => true,
      jobOf: ({ id }) => ({ key: id, subject: id.slice(0, 1), atMs: clock.wallMs() }),
      deliver: async ({ key }) => {
        attempts.push(key);
        if (isDown) throw new CodedError('webhook_unreachable', 'down');
        return [];
      },
    },
  );
  const termOf = async (holder: string): Promise<ActiveTerm> => {
    const [fence] = await leases.claim([{ lease: 'controller', holder }], 10_000);
    return { fence: fence!, signal: new AbortController().signal, isTrusted: () => true };
  };
  const first = await termOf('one');
  await outbox.round(first);
  await outbox.round(first);
  t.strictSame(attempts.splice(0), ['a.1', 'b.1'], 'a failed job blocks only its own subject');
  await leases.release([first.fence]);
  isDown = false;
  await outbox.round(await termOf('two'));
  t.strictSame(attempts, ids);
  t.strictSame(await store.listDocuments('job', '', 10), []);
  t.strictSame(await store.listDocuments('delivery-failure', '', 10), []);
});
