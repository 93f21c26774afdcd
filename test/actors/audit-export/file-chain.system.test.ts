/** Forwarding the chain of the file backend, whose older segments an operator may move away. */
import { cpSync, mkdirSync, readdirSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { Forwarder } from '#actors/audit-export/forwarder.js';
import type { Sink } from '#actors/audit-export/sink.js';
import { sinkStatuses } from '#actors/audit-export/status.js';
import type { ActiveTerm } from '#runtime/leases/thread-terms.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import type { DirectLinker } from '#storage/chain-linker.js';
import type { Store } from '#storage/store.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import { until } from '../../fixtures/postgres/stores.js';
import { newInstallation } from '../../fixtures/programs/halo-server.js';
import { evidenceParts, newSigningKeyPem } from '../../fixtures/replicas/chaining-replica.js';
import { openInProcess } from '../../fixtures/replicas/file-store-in-process.js';

keepAlive(t);

const LEASE = 'audit-export-archive';
const parts = evidenceParts(newSigningKeyPem(), systemClock, systemRandom);

async function record(store: Store, count: number): Promise<void> {
  const position = await store.position();
  await store.commit({ streams: [], position }, ({ storeTimeMs: atMs }) => ({
    evidence: Array.from({ length: count }, () =>
      parts.recorder.event({
        kind: 'test.happened',
        by: { type: 'test', id: 't' },
        atMs,
        data: {},
      }),
    ),
  }));
}

const linker = parts.store.linker as DirectLinker;
/** Signing its records takes seconds, so each test works on a copy. */
const template = join(newInstallation().directory, 'data');
t.before(async () => {
  mkdirSync(template);
  const opened = openInProcess(template, { linker });
  const store = opened.connect();
  for (let round = 0; round < 5; round += 1) await record(store, 5_000);
  await opened.close();
});

/** A store with three chain segments, a lease term, and a sink that records each `seq`. */
async function open(t: Test) {
  const dataDir = t.testdir();
  cpSync(template, dataDir, { recursive: true });
  const opened = openInProcess(dataDir, { linker });
  t.teardown(() => opened.close());
  const store = opened.connect();
  const [claimed] = await opened.leases().claim([{ lease: LEASE, holder: 'one' }], 600_000);
  if (claimed === undefined) throw new Error('no lease');
  const { lease, holder, token } = claimed;
  const abort = new AbortController();
  const isTrusted = (): boolean => !abort.signal.aborted;
  const term: ActiveTerm = { fence: { lease, holder, token }, signal: abort.signal, isTrusted };
  const seqs: number[] = [];
  const sink: Sink = {
    name: 'archive',
    type: 'file',
    batchMax: 1_000,
    deliver: async ({ records }) => void seqs.push(...records.map(({ seq }) => seq)),
    close: async () => undefined,
  };
  const environment = { store, clock: systemClock, random: systemRandom, log: silentLog };
  const forwarder = new Forwarder(sink, environment);
  const run = (): (() => Promise<void>) => {
    const working = forwarder.work(term);
    return async () => {
      abort.abort();
      await working;
    };
  };
  const status = async () => (await sinkStatuses(store, systemClock, [sink]))[0];
  const chain = join(dataDir, 'chain');
  mkdirSync(join(dataDir, 'elsewhere'));
  const move = (from: string, to: string, index: number): void => {
    const name = readdirSync(join(dataDir, from)).sort()[index] ?? '';
    renameSync(join(dataDir, from, name), join(dataDir, to, name));
  };
  const archive = (index: number): void => move('chain', 'elsewhere', index);
  const putBack = (): void => move('elsewhere', 'chain', 0);
  return { store, seqs, run, status, archive, putBack, chain };
}

const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, index) => from + index);

t.test('every segment is forwarded in order, and so are later records', async (t) => {
  const { store, seqs, run, status, chain } = await open(t);
  t.equal(readdirSync(chain).length, 3);
  const stop = run();
  await until('all is forwarded', () => seqs.length === 25_001);
  await until('the cursor is saved', async () => (await status())?.cursor === 25_000);
  t.strictSame(seqs, range(0, 25_000));
  await record(store, 10);
  await until('the rest is forwarded', () => seqs.length === 25_011);
  matches(t, await status(), { leader: 'one', lastError: null });
  await stop();
});

t.test('a new sink starts at the oldest available segment', async (t) => {
  const { seqs, run, archive, status } = await open(t);
  archive(0);
  const stop = run();
  await until('all is forwarded', async () => (await status())?.lagRecords === 0);
  t.equal(seqs[0], 10_000);
  t.strictSame(seqs, range(10_000, 25_000));
  await stop();
});

t.test('a sink stalls on an archived segment it needs until the segment returns', async (t) => {
  const { seqs, run, archive, putBack, status } = await open(t);
  archive(1);
  const stop = run();
  const failure = async () => (await status())?.lastError;
  await until('the error is reported', async () => (await failure())?.code === 'records_archived');
  matches(t, await failure(), {
    message: /missing records 10000 to 25000, and no segment contains the first/,
  });
  t.strictSame(seqs, range(0, 9_999), 'nothing is skipped');
  t.equal((await status())?.lagSeconds, null);
  putBack();
  await until('all is forwarded', async () => (await status())?.lagRecords === 0);
  t.strictSame(seqs, range(0, 25_000));
  await stop();
});
