/**
 * The file copies of `halo restore`: from the backup into the staging folder, and from there to the
 * archive directory and the checkpoint file if the setup keeps those elsewhere.
 */
import { chownSync, existsSync, statSync } from 'node:fs';
import { readFile, rename, rm } from 'node:fs/promises';
import { dirname, join, relative, resolve } from 'node:path';
import { hashFile, replacedName } from '#actors/audit-retention/archive-files.js';
import { ARCHIVE_FOLDER } from '#audit/format/format.js';
import { CHECKPOINTS_NAME } from '#command-line/options/data-location.js';
import { replaceFile } from '#runtime/files/atomic-file.js';
import { giveToFolderOwner } from '#runtime/files/folder-owner.js';
import { makeFolder } from '#runtime/files/make-folder.js';
import { checkpointFile } from '#storage/file/chain/checkpoint-file.js';
import { copyOne, copyTree, isBelow, namesIn, syncTree } from './copy-files.js';
import { DATA, filesIn, type Manifest } from './manifest.js';
import { addMissingPolicy } from './missing-settings.js';
import { namedFiles, sinkFiles } from './named-files.js';
import type { Setup } from './setup.js';

interface Staging {
  readonly folder: string;
  readonly manifest: Manifest;
  readonly setup: Setup;
}

/**
 * Copies the backup's data to `staged`. Settings files that live inside the data directory are then
 * taken from the current data, not from the backup.
 *
 * The current checkpoint file is taken too, if the records that the restore loses are all known
 * (`isHistoryKnown`) or the file is outside the data directory. It lists audit records that were
 * published, and so lets the restore record which of them are lost.
 */
export async function stageFiles(
  { folder, manifest, setup }: Staging,
  staged: string,
  isHistoryKnown: boolean,
): Promise<void> {
  const { dataDir, server } = setup;
  await rm(staged, { recursive: true, force: true });
  makeFolder(staged);
  // A link can lead to a volume that belongs to root, unlike the data on it.
  const replaced = statSync(dataDir, { throwIfNoEntry: false });
  if (replaced && process.getuid?.() === 0) chownSync(staged, replaced.uid, replaced.gid);
  for (const path of filesIn(manifest, DATA)) {
    await copyOne(join(folder, DATA, path), join(staged, path));
  }
  const settingsPaths = [
    server.policyDir ?? [],
    await sinkFiles(server.modules.auditSinks.file),
  ].flat();
  for await (const { path } of namedFiles(setup)) settingsPaths.push(path);
  for (const path of settingsPaths.filter((one) => isBelow(one, dataDir) && one !== dataDir)) {
    const to = join(staged, relative(dataDir, path));
    if (!existsSync(path)) {
      if (path === server.policyDir) await addMissingPolicy(folder, manifest, to);
      continue;
    }
    await rm(to, { recursive: true, force: true });
    await copyTree(path, to);
  }
  const published = await checkpointFile(server.checkpointFile)
    .read()
    .catch(() => []);
  if (
    published.length > 0 &&
    (isHistoryKnown || !isBelow(resolve(server.checkpointFile), dataDir))
  ) {
    await copyOne(server.checkpointFile, join(staged, CHECKPOINTS_NAME));
  }
}

/**
 * Moves the restored archives to the setup's separate archive directory, if it has one. An existing
 * archive with the same name but other content is kept under a new name.
 */
export async function publishArchives(setup: Setup, staged: string): Promise<void> {
  if (!setup.hasOwnArchiveDir) return;
  const from = join(staged, ARCHIVE_FOLDER);
  const { dataDir, archiveDir } = setup;
  const isInData = isBelow(archiveDir, dataDir);
  const to = isInData ? join(staged, relative(dataDir, archiveDir)) : archiveDir;
  if (isInData) makeFolder(to);
  for (const name of await namesIn(from)) {
    const path = join(to, name);
    const present = existsSync(path) ? await hashFile(path) : undefined;
    if (present === (await hashFile(join(from, name)))) continue;
    const draft = join(to, `.${name}.restoring`);
    await copyOne(join(from, name), draft);
    if (present !== undefined) await rename(path, replacedName(path, present));
    await rename(draft, path);
  }
  if (existsSync(to)) await syncTree(to);
  await rm(from, { recursive: true, force: true });
}

/**
 * Moves the restored checkpoints to a configured checkpoint file. Call this after the swap, because
 * until then that file belongs to the old data.
 */
export async function publishCheckpoints({ dataDir, server }: Setup): Promise<void> {
  const staged = join(dataDir, CHECKPOINTS_NAME);
  if (resolve(server.checkpointFile) === staged || !existsSync(staged)) return;
  makeFolder(dirname(server.checkpointFile));
  const file = await replaceFile(server.checkpointFile, 0o600);
  await file.write(await readFile(staged));
  await file.keep();
  giveToFolderOwner(server.checkpointFile);
  await rm(staged);
}
