import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import { FileStore } from '#storage/file/client/file-store.js';
import { rejectsWith } from '../fixtures/match.js';
import { openPatiently } from '../fixtures/replicas/file-patient-store.js';
import { unkeyed, View } from './contract/view.js';
import { unsyncedFileSystem } from './fixtures/file-faulty-system.js';

const STREAMS = ['bulk', 'rare', 'rare-too', 'empty'];
const FILLER = 'x'.repeat(10_000);

/** Reopens about 2 MB of `bulk`, with a few records of the rare streams in between. */
async function reopened(t: Test, where: 'log' | 'snapshot') {
  const dataDir = t.testdir();
  const logBytesMin = where === 'log' ? 1e9 : 1_800_000;
  const first = openPatiently(dataDir, { fileSystem: unsyncedFileSystem, logBytesMin });
  const written = await View.replay(first.connect(), STREAMS);
  for (let n = 0; n < 200; n += 1) {
    await written.append(unkeyed('bulk', FILLER));
    if (n % 50 === 7) await written.append(unkeyed('rare', `rare ${n}`), unkeyed('rare-too', n));
    if (n % 70 === 9) await written.append(unkeyed('rare-too', n));
  }
  const hasSnapshot = () => first.events.some(({ message }) => message === 'Wrote a snapshot.');
  while (where === 'snapshot' && !hasSnapshot()) await written.append(unkeyed('bulk', 0));
  await first.close();
  const reading = { bytes: 0 };
  const read: typeof unsyncedFileSystem.read = (...args) => {
    const bytes = unsyncedFileSystem.read(...args);
    reading.bytes += bytes;
    return bytes;
  };
  const opened = openPatiently(dataDir, { fileSystem: unsyncedFileSystem });
  t.teardown(() => opened.close());
  const counting = () =>
    new FileStore(opened.connection(), systemClock, { ...unsyncedFileSystem, read });
  const path = join(dataDir, readdirSync(dataDir).find((name) => name.startsWith(where))!);
  return { opened, written, reading, counting, path };
}

for (const where of ['log', 'snapshot'] as const) {
  t.test(`a replay reads only its streams' part of a loaded ${where}`, async (t) => {
    const { opened, written, reading, counting, path } = await reopened(t, where);
    const later = await View.replay(opened.connect(), STREAMS);
    t.strictSame(later.applied, written.applied);
    await later.append(unkeyed('rare', 'appended after loading'));
    for (const streams of [['rare'], ['rare-too', 'rare'], ['empty']]) {
      const store = counting();
      reading.bytes = 0;
      const { applied } = await View.replay(store, streams);
      await store.close();
      const expected = later.applied.filter(({ stream }) => streams.includes(stream));
      t.strictSame(applied, expected);
      t.ok(reading.bytes < statSync(path).size / 10, `${streams}: ${reading.bytes} bytes`);
    }
  });

  t.test(`a replay notices damage to a loaded ${where}, and names the line`, async (t) => {
    const { opened, path } = await reopened(t, where);
    const bytes = readFileSync(path);
    const at = bytes.lastIndexOf('["j","rare",', bytes.indexOf('rare 107'));
    const line = bytes.toString('latin1', 0, at).split('\n').length;
    writeFileSync(path, bytes.subarray(0, bytes.lastIndexOf('\n', at) + 1));
    await rejectsWith(t, View.replay(opened.connect(), ['rare']), { code: 'damaged' });
    bytes[at + 6]! ^= 1;
    writeFileSync(path, bytes);
    const message = new RegExp(`, line ${line}, .*checksum mismatch`);
    await rejectsWith(t, View.replay(opened.connect(), ['rare']), { code: 'damaged', message });
  });
}
