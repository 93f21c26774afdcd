import { existsSync, mkdirSync, mkdtempSync, rmdirSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { type FileSystem, systemFileSystem } from '#runtime/files/file-system.js';
import { systemClock } from '#runtime/time/clock.js';
import { FileStore } from '#storage/file/client/file-store.js';
import { startStorageThread } from '#storage/file/client/storage-thread.js';
import { rejectsWith } from '../fixtures/match.js';
import { runSync, succeeds } from '../fixtures/programs/child.js';
import { openPatiently } from '../fixtures/replicas/file-patient-store.js';
import { body, codeOf, unkeyed, View } from './contract/view.js';

type Call = 'write' | 'sync' | 'truncate' | 'create' | 'syncLater' | 'syncDirectory' | 'rename';

/** The real file system, except that the calls listed in `failing` fail. */
function failingFileSystem(): { fileSystem: FileSystem; failing: Map<Call, string> } {
  const failing = new Map<Call, string>();
  const check = (call: Call): void => {
    const code = failing.get(call);
    if (code !== undefined) throw Object.assign(new Error(`${code}: injected`), { code });
  };
  const fileSystem: FileSystem = {
    ...systemFileSystem,
    write: (descriptor, bytes, position) => {
      if (failing.has('write')) {
        // A disk that is filling up accepts a partial write, then nothing.
        const part = bytes.subarray(0, Math.floor(bytes.length / 2));
        systemFileSystem.write(descriptor, part, position);
      }
      check('write');
      return systemFileSystem.write(descriptor, bytes, position);
    },
    sync: (descriptor) => {
      check('sync');
      systemFileSystem.sync(descriptor);
    },
    truncate: (descriptor, length) => {
      check('truncate');
      systemFileSystem.truncate(descriptor, length);
    },
    create: (path) => {
      check('create');
      return systemFileSystem.create(path);
    },
    syncLater: async (descriptor) => {
      check('syncLater');
      await systemFileSystem.syncLater(descriptor);
    },
    syncDirectory: (path) => {
      check('syncDirectory');
      systemFileSystem.syncDirectory(path);
    },
    rename: (from, to) => {
      check('rename');
      systemFileSystem.rename(from, to);
    },
  };
  return { fileSystem, failing };
}

function probe(opened: ReturnType<typeof openPatiently>): Promise<void> {
  return new Promise((resolve, reject) => opened.database.probe(resolve, reject));
}

t.test('a full disk rejects commits until there is space again', async (t) => {
  const dataDir = t.testdir();
  const { fileSystem, failing } = failingFileSystem();
  const opened = openPatiently(dataDir, { fileSystem });
  t.teardown(() => opened.close());
  const view = await View.replay(opened.connect(), ['a']);
  await view.append(unkeyed('a', 1));
  failing.set('write', 'ENOSPC');
  t.equal(await codeOf(() => view.append(unkeyed('a', 2))), 'store_unavailable');
  t.equal(
    await codeOf(() => view.store.count([{ key: 'k', delta: 1, ttlMs: null }])),
    'store_unavailable',
  );
  t.equal(await codeOf(() => probe(opened)), 'store_unavailable', 'the probe fails');
  t.strictSame(await view.catchUp(), [], 'reads continue');
  t.equal((await view.store.counters(['k'])).size, 0);
  failing.clear();
  await probe(opened);
  await view.append(unkeyed('a', 3));
  await opened.close();
  const again = openPatiently(dataDir);
  t.teardown(() => again.close());
  t.strictSame(again.events, [], 'the rejected commit left nothing');
  t.strictSame((await View.replay(again.connect(), ['a'])).bodies('a'), [body(1), body(3)]);
});

t.test('after a failed sync nothing more is written, and its outcome is unknown', async (t) => {
  const dataDir = t.testdir();
  const { fileSystem, failing } = failingFileSystem();
  const opened = openPatiently(dataDir, { fileSystem });
  t.teardown(() => opened.close());
  const view = await View.replay(opened.connect(), ['a']);
  await view.append(unkeyed('a', 1));
  failing.set('sync', 'EIO');
  t.equal(await codeOf(() => view.append(unkeyed('a', 2))), 'outcome_unknown');
  failing.clear();
  const code = await codeOf(() => view.append(unkeyed('a', 3)));
  t.equal(code, 'store_unavailable', 'even after the disk recovers');
  await rejectsWith(t, probe(opened), { code: 'store_unavailable', message: /Failed to sync/ });
  t.strictSame(await view.catchUp(), [], 'acknowledged data stays readable');
  await opened.close();
  const again = openPatiently(dataDir);
  t.teardown(() => again.close());
  const { length } = (await View.replay(again.connect(), ['a'])).bodies('a');
  t.ok(length === 1 || length === 2, 'the unknown outcome may go either way');
});

t.test('a failed write that cannot be rolled back stops all writes', async (t) => {
  const { fileSystem, failing } = failingFileSystem();
  const opened = openPatiently(t.testdir(), { fileSystem });
  t.teardown(() => opened.close());
  const view = await View.replay(opened.connect(), ['a']);
  failing.set('write', 'ENOSPC').set('truncate', 'EIO');
  t.equal(await codeOf(() => view.append(unkeyed('a', 2))), 'outcome_unknown');
  failing.clear();
  t.equal(await codeOf(() => view.append(unkeyed('a', 3))), 'store_unavailable');
});

t.test('writers queued behind a failed sync are rejected, not left waiting', async (t) => {
  const { fileSystem, failing } = failingFileSystem();
  const opened = openPatiently(t.testdir(), { fileSystem });
  t.teardown(() => opened.close());
  const store = opened.connect();
  const { position } = await View.replay(store, ['a']);
  failing.set('sync', 'EIO');
  const codes = await Promise.all(
    Array.from({ length: 10 }, (_, i) =>
      codeOf(() =>
        store.commit({ streams: ['a'], position }, () => ({ appends: [unkeyed('a', i)] })),
      ),
    ),
  );
  t.equal(codes.filter((code) => code === 'outcome_unknown').length, 1);
  t.equal(codes.filter((code) => code === 'store_unavailable').length, 9);
});

t.test('a failed snapshot does not stop the store, and is retried', async (t) => {
  const dataDir = t.testdir();
  const { fileSystem, failing } = failingFileSystem();
  const opened = openPatiently(dataDir, { fileSystem, logBytesMin: 500 });
  t.teardown(() => opened.close());
  const view = await View.replay(opened.connect(), ['a']);
  let n = 0;
  const appendUntil = async (done: () => boolean): Promise<void> => {
    for (const deadlineMs = Date.now() + 20_000; !done() && Date.now() < deadlineMs;) {
      n += 1;
      await view.append(unkeyed('a', n));
    }
    t.ok(done());
  };
  const reported = (text: string): boolean =>
    opened.events.some(({ message }) => message.startsWith(text));
  for (const call of ['create', 'rename'] as const) {
    opened.events.length = 0;
    failing.set(call, 'ENOSPC');
    await appendUntil(() => reported('Failed to write a snapshot'));
    failing.clear();
    await appendUntil(() => reported('Wrote a snapshot'));
  }
  t.equal(view.bodies('a').length, n);
  t.strictSame((await View.replay(opened.connect(), ['a'])).contents(), view.contents());
});

t.test('a failed snapshot sync stops all writes, like any failed sync', async (t) => {
  const { fileSystem, failing } = failingFileSystem();
  const opened = openPatiently(t.testdir(), { fileSystem, logBytesMin: 500 });
  t.teardown(() => opened.close());
  const view = await View.replay(opened.connect(), ['a']);
  failing.set('syncLater', 'EIO');
  let code: string | undefined;
  for (let n = 0; n < 1_000 && code === undefined; n += 1) {
    code = await codeOf(() => view.append(unkeyed('a', n)));
  }
  t.equal(code, 'store_unavailable');
  t.ok(
    opened.events.some(({ level, message }) => level === 'error' && /Failed to sync/.test(message)),
  );
});

t.test('a real full file system rejects commits, then accepts them again', async (t) => {
  const mountPoint = mkdtempSync(join(tmpdir(), 'halos-full-'));
  const isMounted = succeeds('mount', ['-t', 'tmpfs', '-o', 'size=256k', 'none', mountPoint]);
  if (!isMounted) {
    rmdirSync(mountPoint);
    t.pass('a full file system', { skip: 'this user cannot mount a tmpfs' });
    return;
  }
  t.teardown(() => {
    runSync('umount', [mountPoint]);
    rmdirSync(mountPoint);
  });
  const dataDir = join(mountPoint, 'data');
  mkdirSync(dataDir);
  const thread = await startStorageThread({ dataDir });
  const store = new FileStore(thread.connect(), systemClock);
  const view = await View.replay(store, ['a']);
  const ballast = 'x'.repeat(20_000);
  let code: string | undefined;
  let written = 0;
  for (; written < 50 && code === undefined; written += code === undefined ? 1 : 0) {
    code = await codeOf(() => view.append(unkeyed('a', ballast)));
  }
  t.equal(code, 'store_unavailable');
  t.ok(written > 2, `${written} records fitted`);
  await thread.probe();
  await view.append(unkeyed('a', 'a small one still fits'));
  await store.close();
  await thread.close();
  const again = await startStorageThread({ dataDir });
  const reopened = new FileStore(again.connect(), systemClock);
  t.equal((await View.replay(reopened, ['a'])).bodies('a').length, written + 1);
  await reopened.close();
  await again.close();
  t.ok(existsSync(dataDir));
});
