/** Publishing an archive in a directory that has archives from before a restore. */
import { readdirSync } from 'node:fs';
import t from 'tap';
import { draftName, publishDraft } from '#actors/audit-retention/archive-files.js';
import { archiveName } from '#actors/audit-retention/state.js';

t.test('archives that start in the new one’s range are set aside, and no others', async (t) => {
  const draft = draftName(10, 'ab');
  const older = [0, 10, 15, 19, 20].map((from) => [archiveName(from), `from ${from}`]);
  const directory = t.testdir({ ...Object.fromEntries(older), [draft]: 'new' });
  const range = { from: 10, to: 19, lastHash: '', lastAtMs: 0 };
  await publishDraft(directory, { ...range, refs: ['', ''], sha256: '', bytes: 3, draft });
  const names = readdirSync(directory).map((name) => name.replace(/-[0-9a-f]{12}$/, ''));
  const kept = [0, 10, 20].map(archiveName);
  const setAside = [10, 15, 19].map((from) => `${archiveName(from)}.replaced`);
  t.strictSame(names.sort(), [...kept, ...setAside].sort());
});
