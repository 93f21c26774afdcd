/** The disk reserve, on a file system that counts its bytes. */
import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { type FileSystem, systemFileSystem } from '#runtime/files/file-system.js';
import { systemRandom } from '#runtime/random.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { openPatiently } from '../fixtures/replicas/file-patient-store.js';

const KIB = 1024;
const RESERVE = 1024 * KIB;
const FULL = { code: 'store_unavailable', message: 'The disk is full.', condition: 'disk_full' };
const noSpace = () => Object.assign(new Error('ENOSPC: injected'), { code: 'ENOSPC' });

class SmallDisk {
  readonly fileSystem: FileSystem = {
    ...systemFileSystem,
    freeBytes: () => this.freeBytes,
    write: (descriptor, bytes, position) => {
      const fits = systemFileSystem.sizeBytes(descriptor) - position + this.freeBytes;
      if (fits <= 0) throw noSpace();
      return systemFileSystem.write(descriptor, bytes.subarray(0, fits), position);
    },
  };

  constructor(
    readonly dataDir: string,
    public capacityBytes: number,
  ) {}

  get freeBytes(): number {
    const names = readdirSync(this.dataDir, { recursive: true, encoding: 'utf8' });
    const files = names.map((name) => statSync(join(this.dataDir, name)));
    return files.reduce((free, one) => free - (one.isFile() ? one.size : 0), this.capacityBytes);
  }

  /** Another program takes all that is free. */
  fill(): void {
    this.capacityBytes -= this.freeBytes;
  }

  open(t: Test) {
    const options = { fileSystem: this.fileSystem, random: systemRandom, reserveBytes: RESERVE };
    const opened = openPatiently(this.dataDir, options);
    t.teardown(() => opened.close());
    const store = opened.connect();
    const put = async (id: string, usesReserve = false, bytes = 100) => {
      const body = 'x'.repeat(bytes);
      const documents = [{ op: 'put', kind: 'test', id, body, expiresAtMs: null } as const];
      const work = { streams: [], position: await store.position() };
      await store.commit(work, () => ({ documents, usesReserve }));
    };
    const ids = async () => (await store.listDocuments('test', '', 100)).map(({ id }) => id);
    const probe = () => new Promise<void>((done, failed) => opened.database.probe(done, failed));
    return { ...opened, store, put, ids, probe };
  }
}

t.test('on a full disk only permitted writes succeed, also after a restart', async (t) => {
  const disk = new SmallDisk(t.testdir(), 4 * RESERVE);
  const first = disk.open(t);
  disk.fill();
  await rejectsWith(t, first.put('ordinary'), FULL);
  await first.put('kill-1', true);
  t.equal(disk.freeBytes, 0, 'what the kill did not need is not left to others');
  const [ordinary, kill] = await Promise.allSettled([
    first.put('along'),
    first.put('kill-2', true),
  ]);
  t.strictSame([ordinary.status, kill.status], ['rejected', 'fulfilled']);
  await rejectsWith(t, first.probe(), FULL);
  const { bytes } = await first.store.reserve.status();
  t.ok(bytes < RESERVE && bytes > RESERVE - KIB, `${bytes} bytes are left`);
  await first.close();

  const second = disk.open(t);
  await second.put('kill-3', true, 300 * KIB);
  await rejectsWith(t, second.put('ordinary'), FULL);
  t.strictSame(await second.ids(), ['kill-1', 'kill-2', 'kill-3']);

  disk.capacityBytes += 300 * KIB;
  await rejectsWith(t, second.put('ordinary'), FULL, 'the reserve is repaid first');
  disk.capacityBytes += 2 * RESERVE;
  await second.put('ordinary');
  await second.probe();
  const complete = { bytes: RESERVE, wantedBytes: RESERVE, isDiskFull: false };
  t.strictSame(await second.store.reserve.status(), complete);
});

t.test('a write that exceeds the reserve fails, and leaves it for the next', async (t) => {
  const disk = new SmallDisk(t.testdir(), 4 * RESERVE);
  const { put, ids } = disk.open(t);
  disk.fill();
  await rejectsWith(t, put('large', true, 2 * RESERVE), FULL);
  t.equal(disk.freeBytes, 0);
  await put('kill', true);
  t.strictSame(await ids(), ['kill']);
});

t.test('a program that takes every loan cannot take the space for kills', async (t) => {
  const disk = new SmallDisk(t.testdir(), 4 * RESERVE);
  const { store, put } = disk.open(t);
  disk.fill();
  const seen: number[] = [];
  const write = async () => {
    seen.push(disk.freeBytes);
    await rejectsWith(t, put('ordinary'), FULL);
    disk.fill();
    throw noSpace();
  };
  for (let round = 0; round < 3; round += 1) {
    await rejectsWith(t, store.reserve.borrow(disk.dataDir, RESERVE / 2, write), {
      code: 'ENOSPC',
    });
  }
  t.strictSame(seen, [0, RESERVE / 2, 0, RESERVE / 4, 0, 0]);
  await put('kill', true);
});

t.test('a small disk gets a smaller reserve, which is reported and completed later', async (t) => {
  const disk = new SmallDisk(t.testdir(), RESERVE);
  const { store, put, probe, events } = disk.open(t);
  await put('ordinary', false, 400 * KIB);
  matches(t, events, [{ level: 'warn', message: /reserve is incomplete/ }]);
  t.equal(Math.round((await store.reserve.status()).bytes / KIB), 512);
  disk.capacityBytes += 4 * RESERVE;
  await probe();
  t.equal((await store.reserve.status()).bytes, RESERVE);
  rmSync(join(disk.dataDir, 'reserve'), { recursive: true });
  await probe();
  t.equal(statSync(join(disk.dataDir, 'reserve/space')).size, RESERVE, 'also after its deletion');
});

t.test('a reserve that cannot be created is reported, and storage works', async (t) => {
  const disk = new SmallDisk(t.testdir(), 4 * RESERVE);
  writeFileSync(join(disk.dataDir, 'reserve'), 'in the way');
  const { store, put, probe, events } = disk.open(t);
  await put('ordinary');
  await probe();
  matches(t, await store.reserve.status(), { bytes: 0, isDiskFull: false, fault: /^E/ });
  matches(t, events, [{ level: 'warn', message: /reserve is incomplete/ }]);
});
