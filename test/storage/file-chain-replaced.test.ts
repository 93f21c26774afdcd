/** Editors and `sed -i` replace or resize the segment that the server is appending to. */
import { cpSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { systemFileSystem } from '#runtime/files/file-system.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import type { DirectLinker } from '#storage/chain-linker.js';
import { ChainSegments } from '#storage/file/chain/chain-segments.js';
import { evidenceParts, newSigningKeyPem } from '../fixtures/replicas/chaining-replica.js';
import { openInProcess } from '../fixtures/replicas/file-store-in-process.js';

const parts = evidenceParts(newSigningKeyPem(), systemClock, systemRandom);
const options = { linker: parts.store.linker as DirectLinker, keepsEditedRecords: true };
const SEGMENT = 'chain/0000000000000000.jsonl';

function replace(path: string, text: string): void {
  writeFileSync(`${path}.new`, text);
  renameSync(`${path}.new`, path);
}

/** A store with the genesis record and the records `one`, `two` and `three`. */
async function openSite(t: Test) {
  const dataDir = join(t.testdir(), 'data');
  const opened = openInProcess(dataDir, options);
  t.teardown(() => opened.close());
  const store = opened.connect();
  const record = async (word: string): Promise<void> => {
    const position = await store.position();
    await store.commit({ streams: [], position }, ({ storeTimeMs: atMs }) => {
      const by = { type: 'test', id: 'test' };
      const event = parts.recorder.event({ kind: 'test.happened', by, atMs, data: { word } });
      return { evidence: [event] };
    });
  };
  const words = async (afterSeq = 0): Promise<string[]> =>
    (await store.evidence.page(afterSeq, 10)).map(({ text }) => JSON.parse(text).data.word);
  for (const word of ['one', 'two', 'three']) await record(word);
  await words();
  const path = join(dataDir, SEGMENT);
  return { dataDir, opened, store, record, words, path, text: readFileSync(path, 'utf8') };
}

const without = (text: string, word: string): string =>
  text.replace(new RegExp(`.*"${word}".*\n`), '');

const REPLACEMENTS: Record<string, (path: string, text: string) => void> = {
  'an identical copy': replace,
  'an earlier copy': (path, text) => replace(path, without(text, 'three')),
  'a copy without a line': (path, text) => replace(path, without(text, 'one')),
  'a copy with an added line': (path, text) => replace(path, `\n${text}`),
  nothing: (path) => rmSync(path),
};

for (const [what, change] of Object.entries(REPLACEMENTS)) {
  t.test(`no record is lost if the newest segment is replaced by ${what}`, async (t) => {
    const { path, text, record, words } = await openSite(t);
    change(path, text);
    t.strictSame(await words(), ['one', 'two', 'three'], 'without a write');
    change(path, text);
    await record('four');
    t.match(readFileSync(path, 'utf8'), /"four"/);
    t.strictSame(await words(), ['one', 'two', 'three', 'four']);
  });
}

t.test('a replacement whose lines have moved is kept as evidence', async (t) => {
  const { path, text, record } = await openSite(t);
  replace(path, without(text, 'one'));
  await record('four');
  t.equal(readFileSync(`${path}.replaced`, 'utf8'), without(text, 'one'));
});

t.test('a replaced segment is complete before the commit log is discarded', async (t) => {
  const dataDir = t.testdir({ chain: {} });
  const chain = new ChainSegments({ dataDir, fileSystem: systemFileSystem, log: silentLog });
  t.teardown(() => chain.close());
  chain.append([0, 1].map((seq) => ({ seq, ref: '', prevHash: '', hash: '', text: `${seq}` })));
  replace(join(dataDir, SEGMENT), '0\n');
  await chain.sync();
  t.equal(readFileSync(join(dataDir, SEGMENT), 'utf8'), '0\n1\n');
});

t.test('a read does not write to a directory that replaced the data directory', async (t) => {
  const { dataDir, store, path, text } = await openSite(t);
  renameSync(dataDir, `${dataDir}.moved`);
  cpSync(join(`${dataDir}.moved`, 'chain'), join(dataDir, 'chain'), { recursive: true });
  writeFileSync(path, without(text, 'three'));
  await store.evidence.head().catch(() => undefined);
  t.equal(readFileSync(path, 'utf8'), without(text, 'three'));
});

for (const [how, write] of Object.entries({ 'in place': writeFileSync, 'by renaming': replace })) {
  for (const word of ['1', 'one and more']) {
    t.test(`an edit ${how} to "${word}" stays, and spares the other records`, async (t) => {
      const { path, text, record, words } = await openSite(t);
      write(path, text.replace('"one"', `"${word}"`));
      t.strictSame(await words(), [word, 'two', 'three']);
      write(path, text);
      await record('four');
      write(path, readFileSync(path, 'utf8').replace('"one"', `"${word}"`));
      await record('five');
      t.strictSame(await words(4), ['five']);
      t.strictSame(await words(), [word, 'two', 'three', 'four', 'five']);
    });
  }
}

t.test('a server opens a segment in which a ref was edited', async (t) => {
  const { dataDir, opened, path, text } = await openSite(t);
  await opened.close();
  writeFileSync(path, text.replaceAll('"ev_0', '"ev_f'));
  const again = openInProcess(dataDir, options);
  t.teardown(() => again.close());
  t.equal((await again.connect().evidence.head()).seq, 3);
});
