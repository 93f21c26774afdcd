/** Exporting an audit log that was restored, truncated, archived or damaged. */
import t from 'tap';
import { nextRecords } from '#actors/audit-export/reading.js';
import { advanced, CURSOR_AT_BEGINNING, type SinkCursor } from '#actors/audit-export/state.js';
import type { ChainedRecord, EvidenceStore } from '#storage/evidence-store.js';
import { matches, rejectsWith } from '../../fixtures/match.js';
import { ExportWorld, Receiver } from './fixtures/exporting-replica.js';

const SEED = Number(process.env['SEED'] ?? Date.now() % 1_000_000);
t.comment(`seed ${SEED}`);
const upTo = (seq: number): number[] => Array.from({ length: seq + 1 }, (_, index) => index);

/** The texts of the received records, deduplicated, in arrival order. */
function texts(receiver: Receiver): string[] {
  const all = receiver.batches.flatMap(({ records }) => records.map(({ text }) => text));
  return [...new Set(all)];
}

/** Records of the current chain that the receiver is missing. */
async function lacking(world: ExportWorld, receiver: Receiver): Promise<string[]> {
  const got = new Set(texts(receiver));
  return (await world.records()).map(({ text }) => text).filter((text) => !got.has(text));
}

t.test('export resumes from an earlier cursor if the newest records are lost', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.chain(5);
  await world.until('the beginning is delivered', () => receiver.seqs.length === 6);
  const backup = world.database.evidence.copy();
  for (let round = 0; round < 6; round += 1) {
    await world.chain(10);
    await world.until('a round is delivered', () => receiver.seqs.length === 16 + 10 * round);
  }
  // Only the chain is rolled back, not the cursor, as if the table had been truncated.
  world.database.evidence = backup;
  await world.until('it is noticed', () => one.lines.length > 0);
  matches(t, one.lines[0], { fields: { sink: 'siem', fromSeq: 65, toSeq: 5 } });
  matches(t, await world.cursor('siem'), { seq: 5, restored: { resumedAfterSeq: 5 } });
  await world.chain(20);
  const head = await world.head();
  await world.until('the new records are delivered', () => receiver.seqs.at(-1) === head);
  t.strictSame(
    receiver.seqs.slice(66),
    Array.from({ length: head - 5 }, (_, at) => 6 + at),
  );
  const chain = (await world.records()).map(({ text }) => text);
  t.strictSame(texts(receiver).slice(-(head - 5)), chain.slice(6), 'all of the new history');
  const pendingStatus = one.client.sinks();
  await world.clock.advance(10);
  matches(
    t,
    (await pendingStatus)[0],
    { cursor: head, restored: { resumedAfterSeq: 5 } },
    'the restore is reported',
  );
  await one.stop();
});

t.test('a chain with the same numbers but other records is detected by hash', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(9);
  const backup = world.database.evidence.copy();
  await world.chain(40);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('all is delivered', () => receiver.seqs.length === 50);
  world.database.evidence = backup;
  await world.chain(100);
  await world.until('the other history is delivered', () => receiver.seqs.at(-1) === 109);
  t.strictSame(await lacking(world, receiver), [], 'no record is missing');
  await one.stop();
});

t.test('export resumes without gaps after a restore that includes the cursors', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(9);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('all is delivered', () => receiver.seqs.length === 10);
  const backup = world.database.takeBackup();
  await world.chain(20);
  await world.until('all is delivered', () => receiver.seqs.length === 30);
  world.database.restore(backup);
  await world.chain(50);
  await world.until('the new history is delivered', () => receiver.seqs.at(-1) === 59);
  t.strictSame(await lacking(world, receiver), [], 'no record is missing');
  await one.stop();
});

t.test('a new epoch is reported and sent with later batches', async (t) => {
  const world = new ExportWorld(SEED);
  const receiver = new Receiver();
  await world.chain(3);
  const one = world.replica('one', [receiver.sink('siem')]);
  await world.until('all is delivered', () => receiver.seqs.length === 4);
  await one.stop();
  const [before] = receiver.batches;
  const backup = { ...world.database.takeBackup(), epoch: 'fedcba9876543210' };
  world.database.restore(backup);
  const two = world.replica('two', [receiver.sink('siem')]);
  await world.chain(3);
  await world.until('the rest is delivered', () => receiver.seqs.length === 7);
  t.strictSame(receiver.seqs, upTo(6), 'no duplicates');
  t.not(before?.epoch, 'fedcba9876543210');
  t.equal(receiver.batches.at(-1)?.epoch, 'fedcba9876543210');
  matches(t, await world.cursor('siem'), { restored: { resumedAfterSeq: 3 } });
  await two.stop();
});

/** A chain as the file backend serves it after its oldest records were archived. */
function archivedUpTo(records: readonly ChainedRecord[], seq: number): EvidenceStore {
  const left = records.filter((record) => record.seq > seq);
  return {
    mode: 'direct',
    page: async (after: number, limit: number) =>
      left.filter((record) => record.seq > after).slice(0, limit),
    head: async () => left.at(-1) ?? { seq: -1, hash: '' },
  } as unknown as EvidenceStore;
}

function cursorBehind(records: readonly ChainedRecord[], seq: number): SinkCursor {
  const { hash } = records[seq] as ChainedRecord;
  return { ...CURSOR_AT_BEGINNING, seq, hash, epoch: 'e' };
}

t.test('undelivered archived segments stop a sink and are named in the error', async (t) => {
  const world = new ExportWorld(SEED);
  await world.chain(40);
  const records = await world.records();
  const chain = archivedUpTo(records, 19);
  const behind = nextRecords(chain, cursorBehind(records, 9), 10);
  await rejectsWith(t, behind, { code: 'records_archived', message: /records 10 to 19/ });
  const next = await nextRecords(chain, cursorBehind(records, 19), 10);
  t.equal(next.kind === 'records' && next.records[0]?.seq, 20, 'the cursor record may be archived');
  const fromStart = await nextRecords(chain, CURSOR_AT_BEGINNING, 10);
  t.equal(
    fromStart.kind === 'records' && fromStart.records[0]?.seq,
    20,
    'a new sink starts at the oldest',
  );
  const whole = { ...archivedUpTo(records, 19), mode: 'deferred' } as EvidenceStore;
  await rejectsWith(t, nextRecords(whole, CURSOR_AT_BEGINNING, 10), { code: 'damaged' });
});

t.test('a missing or altered record is not skipped', async (t) => {
  const world = new ExportWorld(SEED);
  await world.chain(20);
  const records = await world.records();
  const without = archivedUpTo(
    records.filter(({ seq }) => seq !== 7),
    -1,
  );
  const next = await nextRecords(without, cursorBehind(records, 3), 10);
  t.strictSame(next.kind === 'records' && next.records.map(({ seq }) => seq), [4, 5, 6]);
  const atGap = nextRecords(without, cursorBehind(records, 6), 10);
  await rejectsWith(t, atGap, { code: 'damaged', message: /record 7 / });
  const forged = records.map((one) => (one.seq === 5 ? { ...one, prevHash: 'x' } : one));
  const upToForged = await nextRecords(archivedUpTo(forged, -1), cursorBehind(records, 3), 10);
  t.strictSame(upToForged.kind === 'records' && upToForged.records.map(({ seq }) => seq), [4]);
});

t.test('few earlier cursors are kept, and their spacing grows with age', (t) => {
  let cursor = CURSOR_AT_BEGINNING;
  for (let seq = 99; seq < 1_000_000; seq += 100) {
    cursor = advanced(cursor, { seq, hash: `h${seq}` }, { epoch: 'e', atMs: 1 });
    const distances = cursor.marks.map((mark) => cursor.seq - mark.seq);
    if (distances.some((far, index) => far <= (distances[index - 1] ?? 0))) t.fail('out of order');
  }
  t.ok(cursor.marks.length <= 20, `${cursor.marks.length} marks`);
  let reached = 0;
  for (const mark of cursor.marks) {
    const far = cursor.seq - mark.seq;
    t.ok(far <= Math.max(200, 4 * reached + 400), `${far} after ${reached}`);
    reached = far;
  }
  t.ok(reached > 250_000, 'old cursors are kept');
  t.ok(JSON.stringify({ ...cursor, hash: 'f'.repeat(64) }).length < 4_000);
  t.end();
});
