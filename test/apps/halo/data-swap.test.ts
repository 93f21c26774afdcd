/** A restore replaces the data directory, whatever step a crash interrupts. */
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { rename } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { DataSwap } from '#apps/halo/backup/data-swap.js';
import { throwsWith } from '../../fixtures/match.js';

const FILES = ['chain/0', 'log', 'snapshot'];

function fill(folder: string, text: string): void {
  mkdirSync(join(folder, 'chain'), { recursive: true });
  for (const name of FILES) writeFileSync(join(folder, name), text);
}

/** As `halo up` sees it. */
function contentOf(folder: string): string {
  if (!existsSync(join(folder, 'chain'))) return 'none';
  return [...new Set(FILES.map((name) => readFileSync(join(folder, name), 'utf8')))].join();
}

for (const isInPlace of [false, true]) {
  t.test(`a crash leaves the old or the new data (in place: ${isInPlace})`, async (t) => {
    const root = t.testdir();
    const seen = new Set<string>();
    for (let steps = 0, isDone = false; !isDone; steps += 1) {
      const link = join(root, `link-${steps}`);
      fill(join(root, `volume-${steps}/data`), 'old');
      symlinkSync(`volume-${steps}/data`, link);
      let left = steps;
      const crashing = new DataSwap(link, isInPlace, async (from, to) => {
        if (left-- === 0) throw new Error('crash');
        await rename(from, to);
      });
      fill(crashing.staged, 'new');
      isDone = await crashing.swap().then(
        () => true,
        () => false,
      );
      seen.add(contentOf(link));

      const swap = new DataSwap(link, isInPlace);
      await swap.recover();
      const replaced = (await swap.replaced()).map(contentOf);
      t.match([contentOf(link), ...replaced].join(' '), /^(old|new old)$/, `after ${steps} steps`);
      t.ok(lstatSync(link).isSymbolicLink());
    }
    t.strictSame([...seen], ['old', 'none', 'new']);
    t.strictSame(
      readdirSync(root).filter((name) => name.includes('.')),
      [],
      'all on the volume',
    );
  });
}

t.test('a link to lost data is followed only if its volume is there', async (t) => {
  const root = t.testdir({ volume: {} });
  symlinkSync('volume/data', join(root, 'link'));
  const swap = new DataSwap(join(root, 'link'));
  fill(swap.staged, 'new');
  t.equal(await swap.swap(), undefined);
  t.equal(contentOf(join(root, 'volume/data')), 'new');
  rmSync(join(root, 'volume'), { recursive: true });
  throwsWith(t, () => new DataSwap(join(root, 'link')), { message: /mount or create it/ });
});
