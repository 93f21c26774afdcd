/**
 * For `halo restore`, as on a new machine: copies the settings and the policy that a setup lacks
 * from the backup. It never replaces a file that exists.
 */
import { existsSync, lstatSync, readlinkSync } from 'node:fs';
import { chmod, rename, rm, symlink } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { retiredKeyPath } from '#apps/server/audit/retired-keys.js';
import { ORIGIN_FILE, VERSION_PREFIX } from '#apps/server/policy/policy-origin.js';
import { syncFolder } from '#runtime/files/atomic-file.js';
import { giveToFolderOwner } from '#runtime/files/folder-owner.js';
import { makeFolder } from '#runtime/files/make-folder.js';
import { copyOne, isBelow, syncTree } from './copy-files.js';
import { filesIn, type Manifest, POLICY, SETUP } from './manifest.js';
import { namedFiles, RETIRED_KEY_ID } from './named-files.js';
import type { Setup } from './setup.js';

/**
 * Adds the setup's missing top-level files and folders, and returns their names. A folder that
 * exists is left alone, so that a removed policy file does not return.
 */
export async function addMissingSettings(
  folder: string,
  manifest: Manifest,
  directory: string,
): Promise<string[]> {
  const added: string[] = [];
  for (const name of new Set(filesIn(manifest, SETUP).map((path) => path.split('/')[0] ?? ''))) {
    if (await addMissing(folder, manifest, join(SETUP, name), join(directory, name)))
      added.push(name);
  }
  // As `halo init` writes it, because Caddy reads it as another user.
  if (added.includes('Caddyfile')) await chmod(join(directory, 'Caddyfile'), 0o644);
  return added;
}

/**
 * Adds a missing policy outside `policy/`, which the server needs to become ready. Returns whether
 * it was added.
 */
export async function addMissingPolicy(
  folder: string,
  manifest: Manifest,
  policyDir: string,
): Promise<boolean> {
  if (!filesIn(manifest, POLICY).includes(ORIGIN_FILE)) {
    return addMissing(folder, manifest, POLICY, policyDir);
  }
  // A policy from `halo policy sync` is restored as a link, because that command can replace only a
  // link. A dangling link is replaced only if that command created it.
  if (existsSync(policyDir)) return false;
  const version = `${VERSION_PREFIX}restored`;
  if (isTaken(policyDir) && !readlinkSync(policyDir).startsWith(VERSION_PREFIX)) return false;
  await rm(join(dirname(policyDir), version), { recursive: true, force: true });
  await addMissing(folder, manifest, POLICY, join(dirname(policyDir), version));
  await rm(policyDir, { force: true });
  await symlink(version, policyDir);
  giveToFolderOwner(policyDir);
  return true;
}

/** Puts the files that the setup's settings name where they name them. Returns the added paths. */
export async function addMissingFiles(
  folder: string,
  manifest: Manifest,
  setup: Setup,
): Promise<string[]> {
  const { named = {} } = manifest;
  const added: string[] = [];
  const add = async (id: string, path: string): Promise<void> => {
    const copy = named[id];
    // What is in the data directory comes with the data.
    if (copy === undefined || isBelow(path, setup.dataDir)) return;
    if (await addMissing(folder, manifest, copy, path)) added.push(path);
  };
  for await (const { id, path } of namedFiles(setup)) await add(id, path);
  for (const id of Object.keys(named).filter((one) => one.startsWith(RETIRED_KEY_ID))) {
    await add(id, retiredKeyPath(setup.server.signingKeyFile, id.slice(RETIRED_KEY_ID.length)));
  }
  return added;
}

/**
 * Copies a file or folder unless it exists. It appears atomically, so that a restore after a crash
 * does not take a part for the whole.
 */
async function addMissing(
  folder: string,
  manifest: Manifest,
  copy: string,
  path: string,
): Promise<boolean> {
  const files = copy in manifest.files ? [''] : filesIn(manifest, copy);
  if (files.length === 0 || isTaken(path)) return false;
  const draft = join(dirname(path), `.${basename(path)}.restoring`);
  await rm(draft, { recursive: true, force: true });
  makeFolder(draft);
  for (const file of files) await copyOne(join(folder, copy, file), join(draft, 'copy', file));
  await syncTree(draft);
  await rename(join(draft, 'copy'), path);
  await syncFolder(dirname(path));
  await rm(draft, { recursive: true });
  return true;
}

/** Whether anything is at the path. A link counts, even while its target is not mounted. */
function isTaken(path: string): boolean {
  return lstatSync(path, { throwIfNoEntry: false }) !== undefined;
}
