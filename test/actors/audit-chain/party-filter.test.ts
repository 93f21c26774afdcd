/** An unindexed audit search scans a bounded number of records and can be continued. */
import t from 'tap';
import { readTail } from '#actors/audit-chain/reading/reading.js';
import type { EvidenceStore } from '#storage/evidence-store.js';

const RECORDS = Array.from({ length: 12_000 }, (_, seq) => {
  const by = { type: 'user', id: seq === 5 ? 'ann' : 'bob' };
  const text = JSON.stringify({ kind: 'device.revoked', by, data: { reason: 'ann' } });
  return { seq, text, ref: '', hash: '', prevHash: '' };
});

const STORE = {
  head: async () => ({ seq: RECORDS.length - 1, hash: '' }),
  page: async (after: number, limit: number) => RECORDS.slice(after + 1, after + 1 + limit),
  pageBack: async (before: number, limit: number) =>
    RECORDS.slice(0, before).slice(-limit).reverse(),
} as unknown as EvidenceStore;

t.test('a call scans 10,000 records and returns where to continue', async (t) => {
  const first = await readTail(STORE, { limit: 50, actor: 'Ann' });
  t.strictSame([first.records, first.nextBeforeSeq], [[], 2_000]);
  const second = await readTail(STORE, { limit: 50, actor: 'Ann', beforeSeq: 2_000 });
  t.strictSame([second.records.map(({ seq }) => seq), second.nextBeforeSeq], [[5], undefined]);
});

t.test('a name in free text is not a target', async (t) => {
  t.strictSame((await readTail(STORE, { limit: 50, target: 'ann', beforeSeq: 100 })).records, []);
});
