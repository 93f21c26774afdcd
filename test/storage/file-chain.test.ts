/** The file backend writes audit records in their commit's log line, and then to segments. */
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { ChainVerifier } from '#audit/verifier/chain-verifier.js';
import { systemFileSystem } from '#runtime/files/file-system.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import type { DirectLinker } from '#storage/chain-linker.js';
import { ChainSegments } from '#storage/file/chain/chain-segments.js';
import type { Store } from '#storage/store.js';
import { rejectsWith } from '../fixtures/match.js';
import { codeOf, until } from '../fixtures/postgres/stores.js';
import { mustRunSync } from '../fixtures/programs/child.js';
import {
  type EvidenceParts,
  evidenceParts,
  newSigningKeyPem,
} from '../fixtures/replicas/chaining-replica.js';
import { openInProcess } from '../fixtures/replicas/file-store-in-process.js';
import { putValue } from '../fixtures/stored-values.js';

const parts: EvidenceParts = evidenceParts(newSigningKeyPem(), systemClock, systemRandom);
const linker = parts.store.linker as DirectLinker;

function open(dataDir: string, options: Parameters<typeof openInProcess>[1] = {}) {
  return openInProcess(dataDir, { linker, ...options });
}

async function record(store: Store, count = 1, data = 'x'): Promise<string[]> {
  const refs: string[] = [];
  const position = await store.position();
  await store.commit({ streams: [], position }, ({ storeTimeMs: atMs }) => ({
    evidence: Array.from({ length: count }, () => {
      const by = { type: 'test', id: 'test' };
      const event = parts.recorder.event({ kind: 'test.happened', by, atMs, data: { data } });
      refs.push(event.ref);
      return event;
    }),
  }));
  return refs;
}

async function verified(store: Store): Promise<string> {
  const verifier = new ChainVerifier({});
  let after = -1;
  for (;;) {
    const page = await store.evidence.page(after, 1_000);
    for (const { text } of page) {
      const step = verifier.accept(text);
      if (step !== undefined && 'status' in step) return `${step.seq} ${step.check}`;
    }
    const last = page.at(-1);
    if (last === undefined) return verifier.finish({ isTorn: false, endsAtHead: true }).status;
    after = last.seq;
  }
}

function segments(dataDir: string): string[] {
  return readdirSync(join(dataDir, 'chain')).sort();
}

async function reopen(t: Test, opened: ReturnType<typeof open>, dataDir: string, options = {}) {
  await opened.close();
  const again = open(dataDir, options);
  t.teardown(() => again.close());
  return again;
}

t.test('a commit chains its audit events, after a genesis record if it is the first', async (t) => {
  const dataDir = t.testdir();
  const opened = open(dataDir);
  const store = opened.connect();
  const refs = [...(await record(store)), ...(await record(store, 3))];
  t.equal((await store.evidence.head()).seq, 4);
  for (const ref of refs) {
    const found = await store.evidence.find(ref);
    t.equal(found?.pending === false && found.record.ref, ref);
  }
  t.equal(await store.evidence.find('ev_00000000-0000-7000-8000-000000000000'), undefined);
  t.equal(await verified(store), 'verified');
  const back = await store.evidence.pageBack(4, 2);
  t.strictSame(
    back.map(({ seq }) => seq),
    [3, 2],
  );
  const again = await reopen(t, opened, dataDir);
  const after = again.connect();
  await record(after);
  t.equal((await after.evidence.head()).seq, 5);
  t.equal(await verified(after), 'verified');
});

t.test('changes and their audit records are written together or not at all', async (t) => {
  const opened = open(t.testdir());
  t.teardown(() => opened.close());
  const store = opened.connect();
  await record(store);
  const position = await store.position();
  const event = { ref: 'ev_00000000-0000-7000-8000-000000000001', text: '{"not":"an event"}' };
  const put = { op: 'put' as const, key: 'k', value: 'v', expiresAtMs: null };
  const unit = { streams: [], position, kv: ['k'] };
  t.equal(
    await codeOf(() => store.commit(unit, () => ({ kv: [put], evidence: [event] }))),
    'evidence_unreadable',
  );
  t.equal((await store.kv.get(['k'])).size, 0);
  await putValue(store, 'taken', 'v');
  const add = { op: 'add' as const, key: 'taken', value: 'v', expiresAtMs: null };
  t.equal(
    await codeOf(() =>
      store.commit({ streams: [], position }, ({ storeTimeMs: atMs }) => ({
        kv: [add],
        evidence: [
          parts.recorder.event({ kind: 'test.void', by: { type: 'a', id: 'b' }, atMs, data: {} }),
        ],
      })),
    ),
    'write_refused',
  );
  t.equal((await store.evidence.head()).seq, 1);
  const others = await Promise.allSettled([
    record(store),
    store.commit(unit, () => ({ evidence: [event] })),
    record(store),
  ]);
  t.strictSame(
    others.map(({ status }) => status),
    ['fulfilled', 'rejected', 'fulfilled'],
    'only that one fails',
  );
  t.equal(await verified(store), 'verified');
});

t.test('segments are repaired only from the log', async (t) => {
  const dataDir = t.testdir();
  let opened = open(dataDir);
  await record(opened.connect(), 20);
  const path = join(dataDir, 'chain', segments(dataDir)[0] ?? '');
  const whole = readFileSync(path);
  const lines = whole.toString().split('\n');
  const begin = (n: number): number => lines.slice(0, n).join('\n').length + 1;
  t.comment('a torn or missing tail');
  for (const length of [whole.length - 5, begin(7), 0]) {
    await opened.close();
    truncateSync(path, length);
    opened = open(dataDir);
    t.equal(await verified(opened.connect()), 'verified');
    t.equal(readFileSync(path).toString(), whole.toString());
  }
  t.comment('sectors that never reached the disk');
  await opened.close();
  const torn = Buffer.from(whole);
  torn.fill(0, 2_048, 3_072);
  writeFileSync(path, torn);
  opened = open(dataDir);
  t.equal(readFileSync(path).toString(), whole.toString());
  await opened.close();
  t.comment('a changed byte is damage, not a crash');
  const changed = Buffer.from(whole);
  changed[begin(5) + 30] = (changed[begin(5) + 30] ?? 0) ^ 1;
  writeFileSync(path, changed);
  await rejectsWith(t, async () => open(dataDir), { code: 'damaged', message: /line 6, / });
  t.comment('so is a record that is not in the log');
  writeFileSync(path, Buffer.concat([whole, Buffer.from(`${lines[19]}\n`)]));
  await rejectsWith(t, async () => open(dataDir), { code: 'damaged' });
  writeFileSync(path, whole);
  opened = open(dataDir);
  t.teardown(() => opened.close());
  await record(opened.connect());
  t.equal(await verified(opened.connect()), 'verified');
});

t.test('segments keep the records of deleted logs, and old ones may be archived', async (t) => {
  const dataDir = t.testdir();
  const options = { logBytesMin: 40_000 };
  let opened = open(dataDir, options);
  let store = opened.connect();
  const refs: string[] = [];
  const snapshots = (): number =>
    readdirSync(dataDir).filter((name) => /^snapshot/.test(name)).length;
  for (let round = 0; round < 12; round += 1)
    refs.push(...(await record(store, 1_000, 'y'.repeat(80))));
  await until('a snapshot is written', () => snapshots() > 0);
  t.ok(segments(dataDir).length >= 2, 'a full segment is followed by another');
  opened = await reopen(t, opened, dataDir, options);
  store = opened.connect();
  t.equal((await store.evidence.head()).seq, 12_000);
  t.equal(await verified(store), 'verified');
  for (const ref of [refs[0], refs[6_000], refs.at(-1)]) t.ok(await store.evidence.find(ref ?? ''));
  await opened.close();
  const [first = ''] = segments(dataDir);
  mkdirSync(join(dataDir, 'archive'));
  renameSync(join(dataDir, 'chain', first), join(dataDir, 'archive', first));
  opened = open(dataDir, options);
  t.teardown(() => opened.close());
  store = opened.connect();
  await record(store);
  t.equal((await store.evidence.head()).seq, 12_001);
  t.equal(await store.evidence.find(refs[0] ?? ''), undefined);
  const [statement] = await store.evidence.append({ kind: 'checkpoint' });
  const { data } = JSON.parse(statement?.text ?? '{}') as { data: { chain: string } };
  const genesis = readFileSync(join(dataDir, 'archive', first), 'utf8').split('\n')[0] ?? '{}';
  t.equal(data.chain, (JSON.parse(genesis) as { hash: string }).hash, 'the id is the genesis hash');
  await opened.close();
  renameSync(join(dataDir, 'chain', segments(dataDir).at(-1) ?? ''), join(dataDir, 'archive', 'x'));
  await rejectsWith(
    t,
    async () => open(dataDir, options),
    { code: 'damaged' },
    'the newest is required',
  );
});

t.test('once the commit log has no records, the snapshot guards the last segment', async (t) => {
  const dataDir = t.testdir();
  const opened = open(dataDir, { logBytesMin: 2_000 });
  await record(opened.connect(), 20);
  await until('a snapshot', () => opened.events.some((one) => one.message === 'Wrote a snapshot.'));
  await opened.close();
  const path = join(dataDir, 'chain', segments(dataDir)[0] ?? '');
  const whole = readFileSync(path, 'utf8');
  const last = whole.trimEnd().split('\n').at(-1) ?? '';
  for (const [text, message] of [
    [whole.replace(`${last}\n`, ''), /previously reached record 20/],
    [whole.replace(JSON.parse(last).hash, '0'.repeat(64)), /differs from the record/],
    [whole.replace(last, 'not JSON'), /not a record with that sequence number/],
  ] as const) {
    writeFileSync(path, text);
    await rejectsWith(t, async () => open(dataDir), { code: 'damaged', message });
  }
  writeFileSync(path, whole);
  const again = open(dataDir);
  t.teardown(() => again.close());
  t.equal(await verified(again.connect()), 'verified');
});

t.test('a hard-linked copy and its original never write to each other’s files', async (t) => {
  const dir = t.testdir({});
  const live = join(dir, 'live');
  const copy = join(dir, 'copy');
  const head = async (opened: ReturnType<typeof open>): Promise<number> => {
    const store = opened.connect();
    t.equal(await verified(store), 'verified');
    return (await store.evidence.head()).seq;
  };
  for (const links of ['-al', '-as']) {
    const opened = open(live);
    await record(opened.connect(), 3);
    await opened.close();
    const torn = join(live, 'chain', segments(live).at(-1) ?? '');
    appendFileSync(torn, '{"torn');
    mustRunSync('cp', [links, live, copy]);
    const tried = open(copy);
    t.match(readFileSync(torn, 'utf8'), /torn$/, 'repairing the copy leaves the original');
    const both = [open(live), tried];
    const before = await head(both[0] as ReturnType<typeof open>);
    for (const one of both) await record(one.connect());
    for (const one of both) await one.close();
    for (const dataDir of [live, copy]) {
      const again = open(dataDir);
      t.equal(await head(again), before + 1, `${links}: exactly the acknowledged records`);
      await again.close();
    }
    rmSync(copy, { recursive: true });
  }
  t.comment('during the write');
  const running = open(live);
  const store = running.connect();
  await record(store);
  const before = await head(running);
  mustRunSync('cp', ['-al', live, copy]);
  await record(store, 5);
  const backup = open(copy);
  t.equal(await head(backup), before, 'the copy stays as it was');
  await record(backup.connect());
  await backup.close();
  await running.close();
  const again = open(live);
  t.equal(await head(again), before + 5);
  await again.close();
});

t.test('a directory opened without a key rejects only audit events', async (t) => {
  const opened = openInProcess(t.testdir());
  t.teardown(() => opened.close());
  const store = opened.connect();
  t.equal(await codeOf(() => record(store)), 'incompatible');
  await putValue(store, 'k', 'v');
  t.equal((await store.kv.get(['k'])).size, 1);
});

/** Fails one segment sync. A retry would report success for bytes that the kernel has dropped. */
function failingSegments(call: 'sync' | 'syncLater') {
  const segments = new Set<number>();
  const failed: string[] = [];
  const fileSystem = {
    ...systemFileSystem,
    create: (path: string) => {
      const descriptor = systemFileSystem.create(path);
      if (path.includes('/chain/')) segments.add(descriptor);
      return descriptor;
    },
    [call]: (descriptor: number) => {
      if (!segments.has(descriptor) || failed.length > 0) return systemFileSystem[call](descriptor);
      failed.push(call);
      throw new Error('EIO');
    },
  };
  return { fileSystem, failed };
}

/** Reopens the directory, and checks that all acknowledged records exist and verify. */
async function hasAll(t: Test, dataDir: string, answered: number): Promise<void> {
  const again = open(dataDir);
  const after = again.connect();
  t.equal(await verified(after), 'verified');
  t.equal((await after.evidence.head()).seq, answered, 'acknowledged records survive');
  // Not in a teardown: it may still be writing when the directory is removed.
  await again.close();
}

t.test('a failed segment sync stops all writes, and the log keeps the records', async (t) => {
  const dataDir = t.testdir();
  const { fileSystem, failed } = failingSegments('sync');
  const opened = open(dataDir, { fileSystem });
  const store = opened.connect();
  const refs: string[] = [];
  for (let round = 0; round < 11; round += 1) {
    const answered = await record(store, 1_000).catch(() => undefined);
    if (answered === undefined) break;
    refs.push(...answered);
  }
  t.equal(failed.length, 1, 'a segment sync was attempted');
  t.equal(await codeOf(() => record(store)), 'store_unavailable');
  t.equal(
    await codeOf(() => store.count([{ key: 'k', delta: 1, ttlMs: null }])),
    'store_unavailable',
  );
  await opened.close();
  await hasAll(t, dataDir, refs.length);
});

t.test('a segment that fills during a sync is closed after the sync', async (t) => {
  const dataDir = t.testdir({ chain: {} });
  const closed: number[] = [];
  let synced = (): void => undefined;
  const fileSystem = {
    ...systemFileSystem,
    syncLater: () => new Promise<void>((resolve) => (synced = resolve)),
    close: (descriptor: number) => {
      closed.push(descriptor);
      systemFileSystem.close(descriptor);
    },
  };
  const chain = new ChainSegments({ dataDir, fileSystem, log: silentLog, segmentRecordsMax: 1 });
  const add = (seq: number): void =>
    chain.append([{ seq, ref: `ev_${seq}`, hash: '0', text: '{}' } as never]);
  add(0);
  const before = closed.length;
  const syncing = chain.sync();
  add(1);
  t.equal(closed.length, before);
  synced();
  await syncing;
  t.equal(closed.length, before + 1);
  chain.close();
});

t.test('no snapshot replaces the log while a segment could not be synced', async (t) => {
  const dataDir = t.testdir();
  const { fileSystem, failed } = failingSegments('syncLater');
  const opened = open(dataDir, { fileSystem, logBytesMin: 5_000 });
  const store = opened.connect();
  const refs: string[] = [];
  let code: string | undefined;
  for (let round = 0; round < 1_000 && code === undefined; round += 1) {
    code = await codeOf(async () => refs.push(...(await record(store))));
  }
  t.equal(failed.length, 1, 'a segment sync preceded the snapshot');
  t.equal(code, 'store_unavailable');
  await opened.close();
  t.notOk(
    readdirSync(dataDir).some((name) => name.startsWith('snapshot')),
    'no snapshot replaces the log',
  );
  t.comment('writes that the kernel dropped');
  for (const name of segments(dataDir)) truncateSync(join(dataDir, 'chain', name), 0);
  await hasAll(t, dataDir, refs.length);
});

t.test('commits that share a sync each keep their audit records', async (t) => {
  const dataDir = t.testdir();
  const opened = open(dataDir);
  const { database } = opened;
  const by = { type: 'test', id: 'test' };
  const events = ['one', 'two', 'three'].map((data) =>
    parts.recorder.event({ kind: 'test.happened', by, atMs: Date.now(), data: { data } }),
  );
  // Sent in one event-loop iteration, so they are written as one group.
  const written = events.map(
    (event) =>
      new Promise<string[]>((resolve, reject) => {
        database.write({
          rows: [],
          lock: undefined,
          chain: (tail) => linker.link(tail, [event]),
          evaluate: () => ({
            appends: [],
            operations: [],
            onDurable: ({ chained }) => resolve(chained.map(({ ref }) => ref)),
          }),
          onFailed: reject,
        });
      }),
  );
  const refs = events.map(({ ref }) => ref);
  t.strictSame(
    (await Promise.all(written)).map((chained) => chained.at(-1)),
    refs,
  );
  const chainedRefs = async (store: Store): Promise<string[]> =>
    (await store.evidence.page(0, 10)).map(({ ref }) => ref);
  t.strictSame(await chainedRefs(opened.connect()), refs, 'in the segment');
  await opened.close();
  for (const name of segments(dataDir)) truncateSync(join(dataDir, 'chain', name), 0);
  const again = open(dataDir);
  t.teardown(() => again.close());
  t.strictSame(await chainedRefs(again.connect()), refs, 'in the log');
  t.equal(await verified(again.connect()), 'verified');
});
