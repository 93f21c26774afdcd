/** Gives a setup the settings and the policy that it lacks, from a backup. */
import { existsSync } from 'node:fs';
import { rm, symlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { ORIGIN_FILE, VERSION_PREFIX } from '../../server/policy/policy-origin.js';
import { giveToFolderOwner } from '../../storage/file/directory/folder-owner.js';
import { copyOne } from './copy-files.js';
import { filesIn, type Manifest, SETUP } from './manifest.js';

const POLICY = `${SETUP}/policy`;

/**
 * Returns the names that it added. A folder that exists is left alone, so that a removed policy
 * file does not return.
 */
export async function addMissingSettings(
  folder: string,
  manifest: Manifest,
  directory: string,
): Promise<string[]> {
  const topOf = (path: string): string => path.split('/', 1)[0] ?? '';
  const missing = filesIn(manifest, SETUP).filter(
    (one) => !existsSync(join(directory, topOf(one))),
  );
  for (const path of missing) await copyOne(join(folder, SETUP, path), join(directory, path));
  return [...new Set(missing.map(topOf))];
}

/** For a policy outside `policy/`, which the server needs to get ready. True if it is added. */
export async function addMissingPolicy(
  folder: string,
  manifest: Manifest,
  policyDir: string,
): Promise<boolean> {
  const paths = filesIn(manifest, POLICY);
  if (existsSync(policyDir) || paths.length === 0) return false;
  // `halo policy sync` can replace only a link.
  const isLink = paths.includes(ORIGIN_FILE);
  const version = `${VERSION_PREFIX}restored`;
  const target = isLink ? join(dirname(policyDir), version) : policyDir;
  for (const path of paths) await copyOne(join(folder, POLICY, path), join(target, path));
  if (isLink) {
    await rm(policyDir, { force: true });
    await symlink(version, policyDir);
    giveToFolderOwner(policyDir);
  }
  return true;
}
