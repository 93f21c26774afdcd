/** A replacement that fails at any step leaves the old content, no draft and no open file. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { type Draft, replaceAndKeepOpen, replaceContent } from '#runtime/files/draft.js';
import { type FileSystem, systemFileSystem, writeAll } from '#runtime/files/file-system.js';

const WAYS: Record<string, (draft: Draft) => void> = {
  replaceContent: (draft) => replaceContent(draft, 'new', { isSynced: true }),
  replaceAndKeepOpen: (draft) => {
    const { fileSystem } = draft;
    const fill = (file: number): void => {
      writeAll(fileSystem, file, Buffer.from('new'), 0);
      fileSystem.sync(file);
    };
    fileSystem.close(replaceAndKeepOpen(draft, fill));
  },
};

for (const [name, replace] of Object.entries(WAYS)) {
  t.test(`${name} replaces the whole file or nothing`, async (t) => {
    const folder = t.testdir({ file: 'old' });
    const paths = { path: join(folder, 'file'), draftPath: join(folder, 'draft') };
    const open = new Set<number>();
    const counting: FileSystem = {
      ...systemFileSystem,
      create: (path) => {
        const descriptor = systemFileSystem.create(path);
        open.add(descriptor);
        return descriptor;
      },
      close: (descriptor) => {
        open.delete(descriptor);
        systemFileSystem.close(descriptor);
      },
    };
    const state = () => [readdirSync(folder), readFileSync(paths.path, 'utf8'), open.size];
    for (const step of ['create', 'write', 'sync', 'rename']) {
      const fail = (): never => {
        throw new Error('disk full');
      };
      const fileSystem = { ...counting, [step]: fail };
      t.throws(() => replace({ fileSystem, ...paths }), /disk full/);
      t.strictSame(state(), [['file'], 'old', 0], step);
    }
    replace({ fileSystem: counting, ...paths });
    t.strictSame(state(), [['file'], 'new', 0]);
  });
}
