/** Keeps unattended backups from filling a disk. */
import { stat, statfs } from 'node:fs/promises';
import { numberText } from '#command-line/program/progress-line.js';
import { CodedError } from '#runtime/failure.js';
import { dataFiles } from './live-copy.js';
import type { Setup } from './setup.js';

const MEGABYTE = 1_000_000;
/**
 * The share of the disk that must stay free. It also covers the settings, and what the server
 * writes during the backup.
 */
const SPARE_SHARE = 0.1;
/**
 * The most spare space that is required, which holds weeks of a company's records. A share alone
 * would reject a large disk that has ample space.
 */
const SPARE_BYTES_MAX = 10_000 * MEGABYTE;

/**
 * Rejects with `disk_full` unless a backup fits into `folder` with space to spare. This applies to
 * every disk, because volumes with different device numbers can share their free space with the
 * data, as on Btrfs and ZFS.
 */
export async function requireSpace(setup: Setup, folder: string): Promise<void> {
  let needed = 0;
  for (const path of await dataFiles(setup)) {
    // The server can remove a file at any time.
    needed += (await stat(path).catch(() => undefined))?.size ?? 0;
  }
  const { bavail, blocks, bsize } = await statfs(folder);
  const free = bavail * bsize;
  const spare = Math.min(blocks * bsize * SPARE_SHARE, SPARE_BYTES_MAX);
  // Some network file systems report no size.
  if (blocks === 0 || needed + spare <= free) return;
  throw new CodedError(
    'disk_full',
    `${folder} has ${sizeText(free)} free, but a backup takes ${sizeText(needed)} and must leave ` +
      `${sizeText(spare)}: add space, or delete old backups and lower --keep`,
  );
}

function sizeText(bytes: number): string {
  return `${numberText(Math.ceil(bytes / MEGABYTE))} MB`;
}
