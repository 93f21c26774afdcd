/**
 * With the file backend, audit log reads cost only what they return, and never block the thread.
 */
import {
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { RECORD_BYTES_MAX } from '#audit/format/format.js';
import { type FileSystem, systemFileSystem } from '#runtime/files/file-system.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import type { DirectLinker } from '#storage/chain-linker.js';
import { newRef } from '#storage/chain-linker.js';
import type { Store } from '#storage/store.js';
import { contractEvidence, happened } from '../fixtures/audit/contract-evidence.js';
import { openInProcess } from '../fixtures/replicas/file-store-in-process.js';

const RECORDS = 3_000;
const SEGMENT_RECORDS = 500;
const DAMAGED = 1_100;
const linker = contractEvidence.store.linker as DirectLinker;

/** Counts asynchronous reads of the audit log, and fails synchronous ones. */
function watchedFileSystem() {
  const read = { bytes: 0, largest: 0, isWatched: false };
  const fileSystem: FileSystem = {
    ...systemFileSystem,
    read: (...call) => {
      if (read.isWatched) throw new Error('a reading that blocks the thread');
      return systemFileSystem.read(...call);
    },
    readLater: async (descriptor, into, offset, position) => {
      const bytes = await systemFileSystem.readLater(descriptor, into, offset, position);
      read.bytes += bytes;
      read.largest = Math.max(read.largest, bytes);
      return bytes;
    },
  };
  const cost = async (work: () => Promise<unknown>): Promise<number> => {
    read.bytes = 0;
    await work();
    return read.bytes;
  };
  return { fileSystem, read, cost };
}

async function fill(store: Store): Promise<string[]> {
  const refs: string[] = [];
  const position = await store.position();
  for (let n = 0; n < RECORDS; n += 100) {
    const evidence = Array.from({ length: 100 }, (_, i) => happened(String(n + i)));
    await store.commit({ streams: [], position }, () => ({ evidence }));
    refs.push(...evidence.map(({ ref }) => ref));
  }
  return refs;
}

t.test('the cost of a read does not depend on the length of the audit log', async (t) => {
  const dataDir = t.testdir();
  const { fileSystem, read, cost } = watchedFileSystem();
  const options = { fileSystem, linker, segmentRecordsMax: SEGMENT_RECORDS };
  let opened = openInProcess(dataDir, options);
  t.teardown(() => opened.close());
  const refs = await fill(opened.connect());
  const indexes = join(dataDir, 'chain-index');
  const find = async ({ evidence }: Store, n: number): Promise<unknown> => {
    const found = await evidence.find(refs[n] ?? '');
    return found?.pending === false && found.record.seq;
  };
  read.isWatched = true;
  const store = opened.connect();
  while (await store.evidence.indexMore());
  const segments = readdirSync(join(dataDir, 'chain')).sort();
  t.strictSame(
    readdirSync(indexes).sort(),
    segments.slice(0, -1).map((name) => name.replace('jsonl', 'index')),
    'one index per full segment',
  );
  const record = (await store.evidence.page(-1, 1))[0]?.text.length ?? 0;
  const page = () => store.evidence.page(1_234, 10);
  t.equal((await page()).length, 10);
  const bytes = await cost(page);
  t.ok(bytes < 20 * record, `ten records: ${bytes} bytes`);
  const never = newRef(systemRandom, { ...systemClock, wallMs: () => 1 });
  const findNothing = () => store.evidence.find(never);
  t.equal(await findNothing(), undefined);
  t.equal(await cost(findNothing), 0, 'no records in that range');
  t.equal((await store.evidence.page(-1, RECORDS)).length, RECORDS);
  t.ok(read.largest <= RECORD_BYTES_MAX + 1, 'reads are bounded in size');

  t.comment('a missing, damaged or mismatched index is rebuilt');
  const names = readdirSync(indexes)
    .sort()
    .map((name) => join(indexes, name));
  const [missing = '', cut = '', changed = '', other = '', whole = ''] = names;
  rmSync(missing);
  truncateSync(cut, 100);
  const damaged = readFileSync(changed);
  // The index entry of the wanted ref: eight header words, then six per record.
  const word = 8 + (DAMAGED - 2 * SEGMENT_RECORDS + 1) * 6 + 2;
  damaged.writeInt32LE(damaged.readInt32LE(4 * word) ^ 1, 4 * word);
  writeFileSync(changed, damaged);
  writeFileSync(other, readFileSync(whole));
  const again = opened.connect();
  for (const n of [1, 600, DAMAGED, 1_600, 2_100]) t.equal(await find(again, n), n + 1);
  const kept = opened.connect();
  const made = await cost(() => find(kept, 1));
  t.ok(made < SEGMENT_RECORDS * record, `${made} bytes: no segment was read`);

  t.comment('the oldest segment is moved away, and put back');
  const [oldest = ''] = segments;
  renameSync(join(dataDir, 'chain', oldest), join(dataDir, oldest));
  t.equal((await store.evidence.page(-1, 1))[0]?.seq, SEGMENT_RECORDS);
  t.notOk(await find(store, 1));
  renameSync(join(dataDir, oldest), join(dataDir, 'chain', oldest));
  t.equal((await store.evidence.page(-1, 1))[0]?.seq, 0);
  t.equal(await find(store, 1), 2);
  read.isWatched = false;
  await opened.close();
  renameSync(join(dataDir, 'chain', oldest), join(dataDir, oldest));
  opened = openInProcess(dataDir, options);
  t.equal(readdirSync(indexes).length, segments.length - 2, 'its index is removed too');
});
