/**
 * The last step of `halo restore`: puts the restored data in place of the data directory.
 *
 * The new data is prepared in `restoring`. The old data moves to `replacing`, the new data takes
 * its place, and the old data is kept as `replaced-TIME`. These folders are next to the data
 * directory. If that cannot be renamed, as a mount point, they are inside it, and the entries move
 * one by one; renaming `restoring` to `incoming` then marks that all old entries have moved out.
 *
 * After a crash at any step, `recover` leaves either the old data or the new, and until then
 * `halo up` finds one of them or no data at all.
 */
import {
  accessSync,
  constants,
  existsSync,
  lstatSync,
  readFileSync,
  readlinkSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { CodedError } from '#runtime/failure.js';
import { syncFolder } from '#runtime/files/atomic-file.js';
import { isPresent } from '#runtime/files/is-present.js';
import { makeFolder } from '#runtime/files/make-folder.js';
import { systemClock } from '#runtime/time/clock.js';
import { chainDirectory } from '#storage/file/chain/chain-files.js';
import { namesIn, syncTree } from './copy-files.js';

/** What stays in a directory whose contents are swapped. */
const STAYING = /^(\.(restoring|incoming|replacing|replaced-.*)|lock-.*\.sock|lost\+found)$/;

export class DataSwap {
  /** The directory itself, where the setting names a link to it. */
  readonly dataDir: string;
  /** Where the restored data is prepared, on the same volume. */
  readonly staged: string;

  /** With `isInPlace`, the contents are swapped, because a mount point cannot be renamed. */
  constructor(
    named: string,
    private readonly isInPlace = !canRename(withoutLinks(named)),
    private readonly move = moveDurably,
  ) {
    this.dataDir = withoutLinks(named);
    this.staged = this.folder('restoring');
  }

  /** Lists the folders with the data that restores have replaced, or were replacing. */
  async replaced(): Promise<string[]> {
    const prefix = this.folder('replac');
    const paths = (await namesIn(dirname(prefix))).map((name) => join(dirname(prefix), name));
    return paths.filter((path) => path.startsWith(prefix));
  }

  /**
   * Completes or undoes a swap that was interrupted. It undoes the swap if the old data had not all
   * moved out, or, without `isInPlace`, if the new data had not arrived. Otherwise it completes it.
   */
  async recover(): Promise<void> {
    const replacing = this.folder('replacing');
    if (!existsSync(replacing)) return;
    const incoming = this.folder('incoming');
    if (!this.isInPlace) {
      if (!existsSync(chainDirectory(this.dataDir))) return this.move(replacing, this.dataDir);
    } else if (existsSync(incoming)) await this.moveIn(incoming);
    else if (existsSync(this.staged)) return this.moveIn(replacing);
    await this.keepReplaced();
  }

  /** Swaps the data. Returns where the replaced data is, if there was any. */
  async swap(): Promise<string | undefined> {
    const { dataDir, staged } = this;
    const replacing = this.folder('replacing');
    await syncTree(staged);
    if (this.isInPlace) {
      makeFolder(replacing);
      for (const name of await entriesOf(dataDir)) {
        await this.move(join(dataDir, name), join(replacing, name));
      }
      await this.move(staged, this.folder('incoming'));
      await this.moveIn(this.folder('incoming'));
    } else {
      if (existsSync(dataDir)) await this.move(dataDir, replacing);
      await this.move(staged, dataDir);
    }
    return existsSync(replacing) ? this.keepReplaced() : undefined;
  }

  private async moveIn(folder: string): Promise<void> {
    for (const name of (await entriesOf(folder)).reverse()) {
      await this.move(join(folder, name), join(this.dataDir, name));
    }
    await rm(folder, { recursive: true });
  }

  private async keepReplaced(): Promise<string> {
    const time = new Date(systemClock.wallMs()).toISOString().replaceAll(/[-:.]/g, '');
    const kept = this.folder(`replaced-${time}`);
    await this.move(this.folder('replacing'), kept);
    return kept;
  }

  private folder(suffix: string): string {
    return this.isInPlace ? join(this.dataDir, `.${suffix}`) : `${this.dataDir}.${suffix}`;
  }
}

/**
 * Lists what moves. The audit segments come first, so that they leave first and arrive last:
 * `halo up` does not start without them.
 */
async function entriesOf(folder: string): Promise<string[]> {
  const chain = basename(chainDirectory(folder));
  const names = (await namesIn(folder)).filter((name) => !STAYING.test(name));
  return names.sort((one, other) => Number(other === chain) - Number(one === chain));
}

async function moveDurably(from: string, to: string): Promise<void> {
  await rename(from, to).catch(({ code }: NodeJS.ErrnoException) => {
    throw new CodedError('data_dir_unusable', `${from} cannot be renamed to ${to} (${code})`);
  });
  for (const folder of new Set([dirname(from), dirname(to)])) await syncFolder(folder);
}

/**
 * Resolves links, including one whose target is lost, provided that the target's volume is there.
 */
function withoutLinks(path: string): string {
  if (isPresent(path)) return realpathSync(path);
  if (!lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) return path;
  const target = resolve(realpathSync(dirname(path)), readlinkSync(path));
  if (existsSync(dirname(target))) return withoutLinks(target);
  const message = `${path} is a link into ${dirname(target)}, which is missing: mount or create it`;
  throw new CodedError('data_dir_unusable', message);
}

function canRename(folder: string): boolean {
  if (!existsSync(folder)) return true;
  try {
    accessSync(dirname(folder), constants.W_OK);
  } catch {
    return false;
  }
  return statSync(folder).dev === statSync(dirname(folder)).dev && !isBindMount(folder);
}

/** Whether Linux lists the folder as a mount point. A bind mount can have its parent's device. */
function isBindMount(folder: string): boolean {
  const table = '/proc/self/mountinfo';
  const written = folder.replaceAll(
    /[ \t\n\\]/g,
    (one) => `\\${one.charCodeAt(0).toString(8).padStart(3, '0')}`,
  );
  const mounts = existsSync(table) ? readFileSync(table, 'utf8').split('\n') : [];
  return mounts.some((line) => line.split(' ')[4] === written);
}
