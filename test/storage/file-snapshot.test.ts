import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { FileSystem } from '#runtime/files/file-system.js';
import { systemClock } from '#runtime/time/clock.js';
import { ENVELOPE_FORMAT } from '#storage/envelope.js';
import { FileStore } from '#storage/file/client/file-store.js';
import { startStorageThread } from '#storage/file/client/storage-thread.js';
import { startNewEpoch } from '#storage/file/directory/stopped-changes.js';
import { encodeLine } from '#storage/file/log/line-format.js';
import { storeTime } from '#storage/file/writer/store-clock.js';
import { containing, matches, rejectsWith } from '../fixtures/match.js';
import { type InProcess, openInProcess } from '../fixtures/replicas/file-store-in-process.js';
import { putValue } from '../fixtures/stored-values.js';
import { body, keyed, unkeyed, View } from './contract/view.js';
import { unsyncedFileSystem } from './fixtures/file-faulty-system.js';

const SMALL_LOG_BYTES = 2_000;

function names(dataDir: string, kind: 'log' | 'snapshot'): string[] {
  return readdirSync(dataDir)
    .filter((name) => name.startsWith(kind))
    .sort();
}

function snapshots(opened: InProcess): number {
  return opened.events.filter(({ message }) => message === 'Wrote a snapshot.').length;
}

async function until(condition: () => boolean): Promise<void> {
  for (const deadlineMs = Date.now() + 20_000; !condition();) {
    if (Date.now() > deadlineMs) throw new Error('it did not happen');
    await new Promise((resolve) => setImmediate(resolve));
  }
}

/** Appends until the condition holds; every key is written many times over. */
async function appendUntil(view: View, condition: () => boolean): Promise<void> {
  let n = 0;
  await until(() => n >= 0);
  for (const deadlineMs = Date.now() + 20_000; !condition(); n += 1) {
    if (Date.now() > deadlineMs) throw new Error('it did not happen');
    await view.append(keyed('a', `key ${n % 7}`, n), unkeyed('b', n));
  }
}

t.test('commits and replays continue while snapshots are written', async (t) => {
  const dataDir = t.testdir();
  const opened = openInProcess(dataDir, { logBytesMin: SMALL_LOG_BYTES });
  t.teardown(() => opened.close());
  const view = await View.replay(opened.connect(), ['a', 'b']);
  const reader = opened.connect();
  let replays = 0;
  let writing = true;
  const replaying = (async () => {
    for (; writing; replays += 1) {
      const replayed = await View.replay(reader, ['a', 'b']);
      const ids = replayed.applied.map(({ id }) => id);
      if (ids.some((id, i) => i > 0 && id <= (ids[i - 1] ?? 0))) t.fail('not in id order');
      await replayed.catchUp();
    }
  })();
  await appendUntil(view, () => snapshots(opened) >= 8 && replays >= 8);
  writing = false;
  await replaying;
  const replayed = await View.replay(reader, ['a', 'b']);
  t.strictSame(replayed.contents(), view.contents());
  t.strictSame(replayed.position, view.position);
  // A replay does not wait for its files to be unpinned; a later call on the same port does.
  await reader.kv.get(['any']);
  await opened.close();
  const [snapshot = '', ...others] = names(dataDir, 'snapshot');
  t.strictSame(others, []);
  const records =
    readFileSync(join(dataDir, snapshot), 'utf8').match(/"j","a",\d+,"key \d"/g) ?? [];
  const keys = records.map((record) => record.slice(-7));
  t.strictSame(keys.sort(), [...new Set(keys)], 'only the last record per key');
  t.equal(keys.length, 7);
  t.ok(names(dataDir, 'log').length <= 2, 'older files are gone');
  const again = openInProcess(dataDir);
  t.teardown(() => again.close());
  const { contents, position } = await (async () => {
    const fresh = await View.replay(again.connect(), ['a', 'b']);
    return { contents: fresh.contents(), position: fresh.position };
  })();
  t.strictSame(contents, view.contents());
  t.strictSame(position, view.position);
});

t.test('files that a replay reads stay until it is done', async (t) => {
  const dataDir = t.testdir();
  let isReading = false;
  const { promise: gate, resolve: release } = Promise.withResolvers<void>();
  const opened = openInProcess(dataDir, {
    fileSystem: unsyncedFileSystem,
    logBytesMin: SMALL_LOG_BYTES,
  });
  t.teardown(() => opened.close());
  const view = await View.replay(opened.connect(), ['a', 'b']);
  await appendUntil(view, () => snapshots(opened) >= 1);
  const before = names(dataDir, 'snapshot');
  // Makes the replaying thread slow: its clock blocks until the gate opens.
  const { port } = opened.connection();
  const slowClock = {
    ...systemClock,
    afterTurn: (callback: () => void) => {
      isReading = true;
      void gate.then(callback);
    },
  };
  const heads = opened.database.sharedHeads;
  const slow = new FileStore({ port, heads, dataDir }, slowClock, unsyncedFileSystem);
  t.teardown(() => slow.close());
  const expected = view.contents();
  const replaying = View.replay(slow, ['a', 'b']);
  await until(() => isReading);
  await appendUntil(view, () => snapshots(opened) >= 4);
  t.ok(names(dataDir, 'snapshot').includes(before[0] ?? ''), 'kept while being read');
  release();
  t.strictSame((await replaying).contents(), expected, 'as of the beginning of the replay');
  await until(() => !names(dataDir, 'snapshot').includes(before[0] ?? ''));
  t.equal(names(dataDir, 'snapshot').length, 1);
});

t.test('the position is returned without reading a file', async (t) => {
  const dataDir = t.testdir();
  const opened = openInProcess(dataDir, { fileSystem: unsyncedFileSystem });
  t.teardown(() => opened.close());
  const view = await View.replay(opened.connect(), ['a']);
  await view.append(unkeyed('a', 'one'));
  const { port } = opened.connection();
  const unreadable: FileSystem = {
    ...unsyncedFileSystem,
    openToRead: () => {
      throw new Error('a file is read');
    },
  };
  const store = new FileStore(
    { port, heads: opened.database.sharedHeads, dataDir },
    systemClock,
    unreadable,
  );
  t.teardown(() => store.close());
  const { epoch } = await store.position();
  t.match(epoch, /^[0-9a-f]{16}$/);
  await t.rejects(
    store.replay(['a'], () => undefined),
    /a file is read/,
  );
});

t.test('a snapshot keeps every row of a table that spans several lines', async (t) => {
  const dataDir = t.testdir();
  const opened = openInProcess(dataDir, { logBytesMin: SMALL_LOG_BYTES });
  t.teardown(() => opened.close());
  const view = await View.replay(opened.connect(), ['a', 'b']);
  const keys = Array.from({ length: 501 }, (_, at) => `key ${at}`);
  const kv = keys.map((key) => ({ op: 'put', key, value: key, expiresAtMs: null }) as const);
  await view.commit({}, () => ({ kv }));
  await appendUntil(view, () => snapshots(opened) > 0);
  await opened.close();
  const again = openInProcess(dataDir);
  t.teardown(() => again.close());
  t.equal((await again.connect().kv.get(keys)).size, keys.length);
});

t.test('expired rows are left out of a snapshot, and IDs continue after it', async (t) => {
  const dataDir = t.testdir();
  const opened = openInProcess(dataDir, { logBytesMin: SMALL_LOG_BYTES });
  t.teardown(() => opened.close());
  const store = opened.connect();
  const view = await View.replay(store, ['a', 'b']);
  await putValue(store, 'brief secret', 'x', 1_000);
  await putValue(store, 'lasting', 'x');
  opened.advance(2_000);
  const first = snapshots(opened);
  await appendUntil(view, () => snapshots(opened) >= first + 2);
  await opened.close();
  const text = readFileSync(join(dataDir, names(dataDir, 'snapshot')[0] ?? ''), 'utf8');
  t.notMatch(text, 'brief secret');
  matches(t, text, containing('lasting'));
  const again = openInProcess(dataDir);
  t.teardown(() => again.close());
  const reopened = await View.replay(again.connect(), ['a', 'b']);
  t.strictSame(reopened.position.cursors, view.position.cursors);
  const { records } = await reopened.append(unkeyed('a', 'next'));
  t.ok(
    (records[0]?.id ?? 0) > Math.max(...Object.values(view.position.cursors).map(({ id }) => id)),
  );
});

t.test('a snapshot that a crash prevented is written at the next open', async (t) => {
  const dataDir = t.testdir();
  const noSnapshot: FileSystem = {
    ...unsyncedFileSystem,
    rename: (from, to) => {
      if (/snapshot-\d+/.test(to)) throw new Error('injected');
      unsyncedFileSystem.rename(from, to);
    },
  };
  const crashed = openInProcess(dataDir, { fileSystem: noSnapshot, logBytesMin: SMALL_LOG_BYTES });
  const view = await View.replay(crashed.connect(), ['a', 'b']);
  await appendUntil(view, () => names(dataDir, 'log').length >= 3);
  await crashed.close();
  const opened = openInProcess(dataDir, { fileSystem: unsyncedFileSystem });
  t.teardown(() => opened.close());
  await until(() => snapshots(opened) === 1);
  t.equal(names(dataDir, 'log').length, 1);
  t.strictSame((await View.replay(opened.connect(), ['a', 'b'])).contents(), view.contents());
});

t.test('a view far behind catches up from the files, page by page', async (t) => {
  const opened = openInProcess(t.testdir(), { fileSystem: unsyncedFileSystem });
  t.teardown(() => opened.close());
  const writer = await View.replay(opened.connect(), ['a', 'b']);
  const late = await View.replay(opened.connect(), ['a', 'b']);
  const records = 105_000;
  const each = 5_000;
  for (let n = 0; n < records; n += each) {
    await writer.append(
      ...Array.from({ length: each }, (_, i) => unkeyed(i % 3 ? 'a' : 'b', n + i)),
    );
  }
  t.equal((await late.catchUp()).length, records);
  t.strictSame(late.position, writer.position);
  t.strictSame(late.contents(), writer.contents());
});

t.test('a data directory in another envelope format is rejected', async (t) => {
  const dataDir = t.testdir();
  for (const format of [ENVELOPE_FORMAT - 1, ENVELOPE_FORMAT + 1]) {
    writeFileSync(
      join(dataDir, 'log-0000000001.jsonl'),
      encodeLine({ halos: 'commit-log', version: 1, generation: 1 }) +
        encodeLine([1, '', ['store', '0123456789abcdef', format]]),
    );
    await rejectsWith(t, startStorageThread({ dataDir }), { code: 'incompatible' });
  }
});

t.test('starting an epoch fails while the directory is locked', async (t) => {
  const dataDir = t.testdir();
  const thread = await startStorageThread({ dataDir });
  await rejectsWith(t, startNewEpoch({ dataDir }), { code: 'directory_held' });
  await thread.close();
});

t.test('the storage clock ignores small backward steps but follows large ones', async (t) => {
  t.equal(storeTime(1_000_000, 2_000_000), 2_000_000);
  t.equal(storeTime(1_000_000, 999_000), 1_000_000);
  t.equal(storeTime(10_000_000, 1_000), 1_000, 'a badly wrong clock is corrected');
  const dataDir = t.testdir();
  const opened = openInProcess(dataDir);
  await putValue(opened.connect(), 'k', 'v', 1_000);
  opened.advance(60_000);
  t.equal((await opened.connect().kv.get(['k'])).size, 0);
  await putValue(opened.connect(), 'later', body(1));
  await opened.close();
  const again = openInProcess(dataDir);
  t.teardown(() => again.close());
  t.equal((await again.connect().kv.get(['k'])).size, 0, 'after a restart with the clock set back');
});
