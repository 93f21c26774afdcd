/**
 * Reads `--policy-dir` through its real path, so that a concurrent symbolic link swap changes
 * either all files or none. Only regular files directly in the directory are read.
 *
 * The directory can also have trials: `*.cedar.trial` files with proposed rules, which are
 * evaluated but not enforced. They are read and fingerprinted separately. A fingerprint consists of
 * file names, sizes and times, so that polling for a change reads no file.
 */
import { constants } from 'node:fs';
import { lstat, open, readdir, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import { committedFiles } from '#command-line/files/committed-files.js';
import { whyUnreadable } from '#command-line/files/private-file.js';
import {
  intendedFileName,
  isPolicyFile,
  TRIAL_SUFFIX,
  trialFileName,
} from '#policy/files/file-names.js';
import { HALOS_FILE } from '#policy/files/halos-file.js';
import type { PolicyFile } from '#policy/validation/issue.js';
import { decodeText, TextError } from '#runtime/text/decode-text.js';
import { SETTINGS_NAMES } from '../modules.js';

/**
 * The most files in a policy. Beyond this or the limits below, it is too large to review, and so
 * probably a mistake.
 */
export const FILES_MAX = 1_000;
export const TRIALS_MAX = 100;
const FILE_BYTES_MAX = 1_048_576;
export const POLICY_BYTES_MAX = 4 * FILE_BYTES_MAX;
/** Does not follow symbolic links, or block on a FIFO. */
const OPEN_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;

/** A Kubernetes volume keeps its files behind this link, and swaps it once all are written. */
export const VOLUME_DATA = '..data';
/** Substrings that match policy files, and the temporary copies that editors and rsync write. */
const WATCHED_NAME_PARTS = ['.cedar', HALOS_FILE, ...SETTINGS_NAMES];
const FOLDERS_MAX = 100;
/** Subdirectory names that mark their contents as inactive, such as backups, versions and dates. */
const IGNORED_FOLDER = new RegExp(
  '^([._].*|.*~|v?[\\d._-]+|(.*[-_.])?(old|bak|backup)|backups|archived?|disabled|drafts?|' +
    'examples?|tests?|docs?|node_modules)$',
  'i',
);

/** Detects changes to a directory without reading its files. */
export interface DirectoryFingerprint {
  /** Changes whenever a policy file, or a temporary copy of one, is written. */
  readonly stamp: string;
  /** The latest change time, in ms since the Unix epoch by the file system's clock. */
  readonly writtenAtMs: number;
}

/** Returns the directory's fingerprint. Rejects with an `Error` that names what cannot be read. */
export async function fingerprintPolicyDirectory(path: string): Promise<DirectoryFingerprint> {
  const { directory, names } = await listEntries(path);
  const files = [...names]
    .filter(
      (name) => isWatched(name) || intendedFileName(name, names, SETTINGS_NAMES) !== undefined,
    )
    .sort();
  if (files.length > FILES_MAX) throw tooManyFiles(path);
  return fingerprintOf(directory, files);
}

/**
 * Returns a fingerprint of the trial files. Undefined if the directory has no trial. Rejects if it
 * cannot be read.
 */
export async function fingerprintTrials(path: string): Promise<string | undefined> {
  const { directory, names } = await listEntries(path);
  const files = trialsAmong(names);
  return files.length === 0 ? undefined : (await fingerprintOf(directory, files)).stamp;
}

async function fingerprintOf(
  directory: string,
  files: readonly string[],
): Promise<DirectoryFingerprint> {
  const stats = await Promise.all(
    files.map((name) => lstat(join(directory, name)).catch(() => undefined)),
  );
  const parts = stats.map((file, at) => {
    return [files[at], file?.ino, file?.size, file?.mtimeMs, file?.ctimeMs];
  });
  return {
    stamp: JSON.stringify([directory, ...parts]),
    writtenAtMs: Math.max(0, ...stats.map((file) => file?.ctimeMs ?? 0)),
  };
}

/**
 * Returns the policy's files, plus misnamed or misplaced ones, which carry a `fault`. Ignores all
 * others. Rejects with an `Error` that names what cannot be read.
 */
export async function readPolicyDirectory(path: string): Promise<readonly PolicyFile[]> {
  const { directory, names } = await listEntries(path);
  const wanted = [...names].filter((name) => isPolicyFile(name, SETTINGS_NAMES));
  if (wanted.length > FILES_MAX) throw tooManyFiles(path);
  const files = misnamed(names);
  let bytesLeft = POLICY_BYTES_MAX;
  for (const name of wanted) {
    const bytes = await readOne(directory, name);
    bytesLeft -= bytes.length;
    if (bytesLeft < 0) throw new Error(`${path} is larger than ${POLICY_BYTES_MAX} bytes`);
    files.push(decodeFile(name, bytes));
  }
  return files;
}

/** The current commit of the Git checkout that contains `path`, if its policy has this digest. */
export async function policyCommit(path: string, digest: string): Promise<string | null> {
  const found = await committedFiles(path, (name) => isPolicyFile(name, SETTINGS_NAMES));
  if (found === undefined) return null;
  // Imported late, so that a start does not wait for the validator.
  const { policyDigest } = await import('#policy/validation/check-policy.js');
  return policyDigest(found.files) === digest ? found.commit : null;
}

/**
 * Reads the `*.cedar.trial` files. A trial that cannot be used has a `fault`. Rejects only if the
 * directory cannot be read.
 */
export async function readTrials(path: string): Promise<readonly PolicyFile[]> {
  const { directory, names } = await listEntries(path);
  const files: PolicyFile[] = [];
  let bytesLeft = POLICY_BYTES_MAX;
  for (const name of trialsAmong(names)) {
    try {
      const intended = trialFileName(name);
      if (intended !== name) throw new Error(`this file is not loaded: move it to ${intended}`);
      const bytes = await readOne(directory, name);
      bytesLeft -= bytes.length;
      if (bytesLeft < 0 || files.length === TRIALS_MAX) {
        throw new Error(`trials can have ${TRIALS_MAX} files and ${POLICY_BYTES_MAX} bytes`);
      }
      files.push(decodeFile(name, bytes));
    } catch (error) {
      files.push({ name, text: '', fault: { line: 1, message: (error as Error).message } });
    }
  }
  return files;
}

/** Returns the trial files, up to one more than the limit, so that exceeding it is reported. */
function trialsAmong(names: ReadonlySet<string>): string[] {
  return [...names]
    .filter(trialFileName)
    .sort()
    .slice(0, TRIALS_MAX + 1);
}

export function isInIgnoredFolder(path: string): boolean {
  return path
    .split('/')
    .slice(0, -1)
    .some((folder) => IGNORED_FOLDER.test(folder));
}

/**
 * Whether a file counts for the fingerprint. Writing a trial must not postpone the loading of the
 * policy.
 */
function isWatched(name: string): boolean {
  if (name.includes(`.cedar${TRIAL_SUFFIX}`) && !name.endsWith('.cedar')) return false;
  return WATCHED_NAME_PARTS.some((part) => name.includes(part));
}

function misnamed(names: ReadonlySet<string>): PolicyFile[] {
  return [...names].flatMap((name) => {
    const intended = intendedFileName(name, names, SETTINGS_NAMES);
    if (intended === undefined) return [];
    return [
      {
        name,
        text: '',
        fault: { line: 1, message: `this file is not loaded: move it to ${intended}` },
      },
    ];
  });
}

/** The resolved directory, and the relative paths of its entries, including subdirectories. */
async function listEntries(path: string): Promise<{ directory: string; names: Set<string> }> {
  const directory = await realpath(join(path, VOLUME_DATA))
    .catch(() => realpath(path))
    .catch(() => {
      throw new Error(`the policy directory ${path} cannot be found`);
    });
  const names = new Set<string>();
  const folders = [''];
  for (const folder of folders) {
    const entries = await readdir(join(directory, folder), { withFileTypes: true }).catch(
      (error: unknown) => {
        if (folder !== '') return [];
        throw new Error(`the policy directory ${path} cannot be read (${whyUnreadable(error)})`);
      },
    );
    for (const entry of entries) {
      names.add(folder + entry.name);
      if (entry.isFile() || IGNORED_FOLDER.test(entry.name) || folders.length > FOLDERS_MAX)
        continue;
      folders.push(`${folder}${entry.name}/`);
    }
  }
  return { directory, names };
}

function tooManyFiles(path: string): Error {
  return new Error(`${path} has more than ${FILES_MAX} files`);
}

async function readOne(directory: string, name: string): Promise<Buffer> {
  await using file = await open(join(directory, name), OPEN_FLAGS).catch(
    (error: NodeJS.ErrnoException) => {
      if (error.code !== 'ELOOP') {
        throw new Error(`${name} cannot be read (${whyUnreadable(error)})`);
      }
      throw new Error(
        `${name} is a symbolic link: specify the directory that contains the actual files`,
      );
    },
  );
  const stats = await file.stat();
  if (!stats.isFile()) throw new Error(`${name} is not a regular file`);
  if (stats.size > FILE_BYTES_MAX)
    throw new Error(`${name} is larger than ${FILE_BYTES_MAX} bytes`);
  return await file.readFile();
}

function decodeFile(name: string, bytes: Buffer): PolicyFile {
  try {
    return { name, text: decodeText(bytes) };
  } catch (error) {
    if (!(error instanceof TextError)) throw error;
    // Latin-1 keeps every byte, so that different malformed files get different digests.
    return { name, text: bytes.toString('latin1'), fault: error };
  }
}
