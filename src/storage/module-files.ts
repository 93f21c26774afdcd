/** Durable writes for the files that a module keeps beside either backend, such as archives. */
import { dirname } from 'node:path';
import { replaceFile } from '#runtime/files/atomic-file.js';
import { makeFolder } from '#runtime/files/make-folder.js';

export { syncFolder } from '#runtime/files/atomic-file.js';
export { makeFolder };

/** Creates the folder if needed. After a crash, the file is either whole or absent. */
export async function writeWhole(path: string, bytes: Uint8Array): Promise<void> {
  makeFolder(dirname(path));
  const file = await replaceFile(path, 0o600);
  await file.write(bytes).then(file.keep, async (error: unknown) => {
    await file.drop();
    throw error;
  });
}
