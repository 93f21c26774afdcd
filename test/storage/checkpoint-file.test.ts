/** The file of published checkpoints. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { checkpointFile } from '#storage/file/chain/checkpoint-file.js';

const numbered = (seq: number) => ({ chain: 'c'.repeat(64), seq, hash: String(seq).repeat(64) });

t.test('concurrent updates of the checkpoint file all take effect', async (t) => {
  const file = checkpointFile(join(t.testdir(), 'published.json'));
  await Promise.all([1, 2, 3, 4].map((seq) => file.add(numbered(seq))));
  await Promise.all([file.forget([numbered(2)]), file.add(numbered(5))]);
  t.strictSame(await file.read(), [1, 3, 4, 5].map(numbered));
});

t.test('a failed update of the checkpoint file does not block later ones', async (t) => {
  const path = join(t.testdir({ 'published.json': 'damaged' }), 'published.json');
  const file = checkpointFile(path);
  await t.rejects(file.add(numbered(1)), /not a valid checkpoint file/);
  rmSync(path);
  await file.add(numbered(2));
  t.strictSame(await file.read(), [numbered(2)]);
});
