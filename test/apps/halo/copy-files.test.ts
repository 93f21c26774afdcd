/** The folders that a backup copies can hold more than Halos reads. */
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { copyTree, filesBelow } from '#apps/halo/backup/copy-files.js';

t.test('a copy follows links, but not back into a folder that it is copying', async (t) => {
  const root = t.testdir({ policy: { 'a.cedar': '', old: {} }, common: { 'b.cedar': '' } });
  symlinkSync('.', join(root, 'policy/current'));
  symlinkSync('..', join(root, 'policy/old/up'));
  symlinkSync('loop', join(root, 'policy/loop'));
  symlinkSync('nowhere', join(root, 'policy/broken'));
  for (const name of ['one', 'two']) symlinkSync('../common', join(root, 'policy', name));
  await copyTree(join(root, 'policy'), join(root, 'copy'));
  t.strictSame(await filesBelow(join(root, 'copy')), ['a.cedar', 'one/b.cedar', 'two/b.cedar']);
});

t.test('a copy leaves out the lost+found of a volume, which only root can read', async (t) => {
  const root = t.testdir({ policy: { 'a.cedar': '', 'lost+found': { '#12': '' } } });
  mkdirSync(join(root, 'copy'));
  await copyTree(join(root, 'policy'), join(root, 'copy'));
  t.strictSame(await filesBelow(join(root, 'copy')), ['a.cedar']);
});
