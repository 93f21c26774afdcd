/** The audit chainer with the file backend, which chains each event in its own commit. */
import t, { type Test } from 'tap';
import { evidenceProblems } from '#actors/audit-chain/metrics.js';
import { KIND_GENESIS, KIND_RESTORE_ACCEPTED } from '#audit/format/format.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import type { DirectLinker } from '#storage/chain-linker.js';
import type { PublishedCheckpoints } from '#storage/published-checkpoints.js';
import type { Store } from '#storage/store.js';
import { StoreError } from '#storage/store-error.js';
import { checkpointsInMemory } from '../../fixtures/audit/checkpoints-in-memory.js';
import { matches } from '../../fixtures/match.js';
import { codeOf, until } from '../../fixtures/postgres/stores.js';
import {
  type ChainingReplica,
  evidenceParts,
  newSigningKeyPem,
  openChainer,
} from '../../fixtures/replicas/chaining-replica.js';
import { openPatiently } from '../../fixtures/replicas/file-patient-store.js';

const by = { type: 'admin', id: 'ada' };

async function open(
  t: Test,
  published: PublishedCheckpoints,
  prepare: (store: Store) => void = () => undefined,
): Promise<ChainingReplica> {
  const parts = evidenceParts(newSigningKeyPem(), systemClock, systemRandom);
  const files = openPatiently(t.testdir(), { linker: parts.store.linker as DirectLinker });
  t.teardown(() => files.close());
  const environment = { clock: systemClock, random: systemRandom, parts, published };
  const store = files.connect();
  prepare(store);
  return openChainer(t, { store, ...environment });
}

async function kinds({ audit }: ChainingReplica): Promise<string[]> {
  const records = await audit.records({ afterSeq: -1, limit: 10 });
  return records.map(({ text }) => (JSON.parse(text) as { kind: string }).kind);
}

t.test('after a lost checkpoint, recording stops until an operator accepts the loss', async (t) => {
  const published = checkpointsInMemory([{ seq: 999, hash: 'a'.repeat(64) }]);
  const one = await open(t, published);
  t.notOk(one.allowed());
  matches(t, evidenceProblems(one.host.snapshots()), [/^chain_rewound: .* checkpoint 999 /]);
  t.equal(await codeOf(() => one.audit.checkpoint({ by })), 'chain_rewound');
  t.strictSame(await kinds(one), []);
  await one.audit.acceptRestore({ by });
  t.ok(one.allowed());
  t.strictSame(evidenceProblems(one.host.snapshots()), []);
  t.strictSame(await kinds(one), [KIND_GENESIS, KIND_RESTORE_ACCEPTED, 'server.started']);
});

t.test('the reason for a stopped chain is reported only while it applies', async (t) => {
  let isDown = false;
  const one = await open(t, checkpointsInMemory(), (store) => {
    const { evidence } = store;
    const head = evidence.head.bind(evidence);
    Object.assign(evidence, {
      head: async () => {
        if (isDown) throw new StoreError('store_unavailable', 'The disk is away.');
        return head();
      },
    });
  });
  isDown = true;
  await until('the error is reported', () =>
    /The disk is away/.test(String(one.facts()['stopped'])),
  );
  isDown = false;
  await until('the error is cleared', () => one.facts()['stopped'] === '');
});
