/** The indexes of archives, and the checks of a search, without a server. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import type { ArchiveFilter } from '#actors/audit-chain/reading/whole-log.js';
import { ArchiveReader } from '#actors/audit-retention/reading/archive-reader.js';
import * as tasks from '#actors/audit-retention/reading/cpu-tasks.js';
import { ArchiveIndexer } from '#actors/audit-retention/reading/indexer.js';
import { findSpans, readIndexes } from '#actors/audit-retention/reading/spans.js';
import { parseKeyring } from '#audit/format/keyring.js';
import { openData } from '#startup/open-data.js';
import { writeArchivedLog } from '../../fixtures/audit/archived-log.js';
import { publicHexOf } from '../../fixtures/audit/chains.js';
import { matches } from '../../fixtures/match.js';
import { newInstallation } from '../../fixtures/programs/halo-server.js';

t.test(
  'indexes are built for existing archives, and skip only those without a match',
  async (t) => {
    const installation = newInstallation();
    const shape = { archives: 3, recordsEach: 1_000, days: 30, leaverEvery: 2, isCheap: true };
    const { dataDir } = await writeArchivedLog(installation, shape);
    const { store, close } = await openData({ dataDir });
    t.teardown(close);
    const directory = join(dataDir, 'archive');
    let filesRead = 0;
    let stepMs = 0;
    const pool = {
      run: async (task: string, input: unknown) => {
        filesRead += 1;
        return (tasks as any)[task](input);
      },
      close: async () => undefined,
    };
    const storage = () => ({
      spans: (filter: ArchiveFilter) => findSpans(store, directory, filter),
      indexes: (starts: readonly number[]) => readIndexes(store, starts),
    });
    const search = async (filter: ArchiveFilter, keys = {}) => {
      filesRead = 0;
      const reader = new ArchiveReader(storage, pool, keys, {
        monotonicMs: () => filesRead * stepMs,
      });
      const page = await reader.search({ filter, from: 0, to: 2_999, isBack: true, limit: 40 });
      return { ...page, seqs: page.records.map(({ seq }) => seq) };
    };
    const filters: ArchiveFilter[] = [
      { kind: 'user.deprovisioned' },
      { target: 'nobody', orTarget: 'leaver-0' },
      { target: 'USER-7' },
      { actor: 'ann' },
      { rule: 'read-files', decision: 'allow' },
      { principal: { type: 'Agent', id: 'coder' } },
    ];
    const searchAll = () => Promise.all(filters.map(async (one) => (await search(one)).seqs));
    const unindexed = await searchAll();
    t.strictSame(
      unindexed.map(({ length }) => length),
      [2, 1, 30, 40, 40, 40],
    );

    const index = () =>
      new ArchiveIndexer(store, directory, pool).indexAll(new AbortController().signal);
    await index();
    t.strictSame(await searchAll(), unindexed);
    await search({ kind: 'user.deprovisioned' });
    await index();
    t.equal(filesRead, 2, 'neither the search nor a new leader reads more than it needs');
    await search({ target: 'leaver-2' });
    t.equal(filesRead, 1);

    const key = parseKeyring(readFileSync(installation.keyFile, 'utf8')).current;
    const forged = await search({ decision: 'allow' }, { [key.id]: publicHexOf(key) });
    t.strictSame(forged.seqs, [], 'a record with a wrong signature is not returned');
    t.equal(forged.omitted[0]?.cause, 'damaged');

    stepMs = 1_000;
    const slow = await search({ kind: 'user.deprovisioned' });
    matches(t, slow, { seqs: [2_501], next: 2_000, searched: 1 - 2 / 3 }, 'a slow search returns');
  },
);
