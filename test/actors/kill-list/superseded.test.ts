/** Finalizing an upgrade deletes superseded kill records without changing the list. */
import { join } from 'node:path';
import t from 'tap';
import { SupersededKills } from '#actors/kill-list/superseded.js';
import {
  applyKillRecord,
  type KillListRecord,
  KillListState,
  toKillAppend,
} from '#actors/kill-list/views/state.js';
import { type Random, seededRandom, systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { FORMAT_NEWEST } from '#storage/envelope.js';
import { FileStore } from '#storage/file/client/file-store.js';
import { startStorageThread } from '#storage/file/client/storage-thread.js';
import { finishUpgrade } from '#storage/file/directory/stopped-changes.js';
import { compactStream } from '#storage/postgres/journal/compact.js';
import type { Append, StoredRecord } from '#storage/store.js';
import { startCluster } from '../../fixtures/postgres/database.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { View } from '../../storage/contract/view.js';

const DAY_MS = 86_400_000;
const NAMES = ['a', 'b', 'c', 'd', 'e', 'f'];

/** Sixty days of kills and lifts. After the fraction `slotsFrom`, most records have slots. */
function history(random: Random, nowMs: number, changes: number, slotsFrom: number): Append[] {
  const slots = new Map<string, number | undefined>();
  return Array.from({ length: changes }, (_, index) => {
    const id = NAMES[Math.floor(random.fraction() * NAMES.length)] as string;
    const atMs = nowMs - 60 * DAY_MS * (1 - (index + 1) / changes);
    const isNew = index / changes > slotsFrom && random.fraction() < 0.7;
    const isKilled = slots.has(id);
    const fresh = isNew ? index + 1 : undefined;
    // An older release lifts a newer release's kill without naming its slot.
    const slot = isKilled ? (isNew ? slots.get(id) : undefined) : fresh;
    const isLift = isKilled && random.fraction() < 0.8;
    const target = { kind: 'agent', id };
    const version = index + 1;
    const record: KillListRecord = isLift
      ? { type: 'lift', version, target, by: 'ann', atMs, slot, killedAtMs: undefined }
      : { type: 'kill', version, entry: { ...target, reason: 'r', by: 'ann', atMs }, slot };
    if (isLift) slots.delete(id);
    else slots.set(id, slot);
    return toKillAppend(record, FORMAT_NEWEST);
  });
}

/** Keeps only the last record of each key, as storage does. */
function live(appends: readonly Append[]): StoredRecord[] {
  const last = new Map(appends.map(({ key }, index) => [key, index]));
  return appends.flatMap((append, index) =>
    append.key === null || last.get(append.key) === index
      ? [{ ...append, id: index + 1, batch: 'b' }]
      : [],
  );
}

function shown(records: readonly StoredRecord[]): unknown {
  const state = new KillListState();
  for (const record of records) applyKillRecord(state, record);
  const entries = [...state.entries].sort(([one], [other]) => (one < other ? -1 : 1));
  return { version: state.version, entries };
}

t.test('deleting all superseded records, or only the first batch, keeps the list', (t) => {
  const seed = Number(process.env['SEED'] ?? Math.floor(systemRandom.fraction() * 1e9));
  t.comment(`SEED=${seed}`);
  const random = seededRandom(seed);
  const nowMs = 1_800_000_000_000;
  let deleted = 0;
  for (let round = 0; round < 300; round += 1) {
    const records = live(history(random, nowMs, 1 + Math.floor(random.fraction() * 60), 0.6));
    const superseded = new SupersededKills();
    // In some rounds, the whole history is old.
    const evaluatedAtMs = nowMs + (round % 2) * 20 * DAY_MS;
    for (const record of records) superseded.note(record, evaluatedAtMs);
    const { first, second } = superseded.ids();
    const without = (ids: readonly number[]) => records.filter(({ id }) => !ids.includes(id));
    const wanted = shown(records);
    for (const ids of [first, [...first, ...second]]) {
      if (JSON.stringify(shown(without(ids))) === JSON.stringify(wanted)) continue;
      t.strictSame(shown(without(ids)), wanted, `round ${round}`);
      return t.end();
    }
    deleted += first.length + second.length;
  }
  t.ok(deleted > 3_000, `${deleted} records were deleted`);
  t.end();
});

t.test('PostgreSQL deletes superseded records without changing what readers see', async (t) => {
  const cluster = await startCluster();
  t.teardown(() => cluster.stop());
  const { ownerUrl: url, sql } = await cluster.database();
  // The whole history is old. A kill left without its lift would become active.
  const records = live(history(seededRandom(7), Date.now() - 20 * DAY_MS, 400, 2));
  const rows = records.map(({ id, body }) => `(${id}, '${body}')`).join();
  await sql(
    `INSERT INTO halo_journal (stream, id, key, batch, body)
     SELECT 'kill-list', id, NULL, 'b', body FROM (VALUES ${rows}) AS r (id, body)`,
  );
  const stored = async (): Promise<StoredRecord[]> => {
    const rows = await sql('SELECT id, body FROM halo_journal ORDER BY id');
    return rows.map(({ id, body }) => {
      return { stream: 'kill-list', id: Number(id), key: null, batch: 'b', body: String(body) };
    });
  };
  const deleting = compactStream({ url }, new SupersededKills(), 1_000);
  await eventually(async () => (await stored()).length < 400, 20_000);
  t.strictSame(shown(await stored()), shown(records), 'readers see the same list');
  const deleted = await deleting;
  const left = await stored();
  t.equal(left.length, 400 - deleted);
  t.ok(deleted > 300);
  t.strictSame(shown(left), shown(records));
  t.equal(
    await compactStream({ url }, new SupersededKills(), 60_000),
    0,
    'nothing is left to delete',
  );
});

t.test('the file backend deletes superseded records while its server is stopped', async (t) => {
  const dataDir = join(t.testdir(), 'data');
  const appends = history(seededRandom(8), Date.now(), 400, 2);
  const withStore = async <T>(work: (store: FileStore) => Promise<T>): Promise<T> => {
    const thread = await startStorageThread({ dataDir });
    const store = new FileStore(thread.connect(), systemClock);
    const result = await work(store);
    await store.close();
    await thread.close();
    return result;
  };
  const replayed = () =>
    withStore(async (store) => {
      const records: StoredRecord[] = [];
      const position = await store.replay(['kill-list'], (page) => records.push(...page));
      return { records, position };
    });
  await withStore(async (store) => {
    const view = await View.replay(store, ['kill-list', 'others']);
    await view.commit({ streams: ['kill-list', 'others'] }, () => ({
      appends: [{ stream: 'others', key: null, body: '[2,"kept"]' }, ...appends],
    }));
  });
  const before = await replayed();
  await finishUpgrade({ dataDir, superseded: new SupersededKills() });
  const after = await replayed();
  t.ok(after.records.length < 100);
  t.strictSame(shown(after.records), shown(before.records));
  t.strictSame(after.position, before.position);
  const others = await withStore(async (store) => {
    const records: StoredRecord[] = [];
    await store.replay(['others'], (page) => records.push(...page));
    return records.length;
  });
  t.equal(others, 1, 'another stream is left alone');
});
