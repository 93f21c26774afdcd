/** Reads small files such as secrets, and writes them atomically with mode 0600. */

import { readFile, realpath, stat, unlink } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, relative, resolve, sep } from 'node:path';
import { CodedError } from '#runtime/failure.js';
import { replaceContent, writeContent } from '#runtime/files/draft.js';
import { type FileSystem, systemFileSystem } from '#runtime/files/file-system.js';
import { makeFolder } from '#runtime/files/make-folder.js';
import type { Random } from '#runtime/random.js';
import { decodeText } from '#runtime/text/decode-text.js';
import { secretLines } from '#runtime/text/secret-lines.js';

/** Secret files are small, so a larger one must be the wrong file. */
const SECRET_FILE_BYTES_MAX = 1_048_576;

/**
 * Reads the file, or creates it from `content` with mode 0600 (0700 for a missing directory). If
 * several processes race to create it, all of them get the winner's text.
 */
export async function readOrCreatePrivateFile(
  path: string,
  content: () => string,
  random: Random,
  fileSystem = systemFileSystem,
): Promise<string> {
  const existing = await readIfExists(path);
  if (existing !== undefined) return existing;
  makeFolder(dirname(path));
  const suffix = Buffer.from(random.bytes(8)).toString('hex');
  const draft = join(dirname(path), `.${basename(path)}.${suffix}`);
  const text = content();
  try {
    writeContent(fileSystem, draft, text, { isSynced: true });
    fileSystem.link(draft, path);
    syncEntry(fileSystem, path);
    return text;
  } catch (error) {
    if (!hasCode(error, 'EEXIST')) throw error;
    return await readText(path);
  } finally {
    await unlink(draft).catch(() => undefined);
  }
}

/** Reads a user-edited text file. Throws file system errors, `TextError`, or if it is too large. */
export async function readText(path: string): Promise<string> {
  const bytes = await readFile(path);
  if (bytes.length <= SECRET_FILE_BYTES_MAX) return decodeText(bytes);
  throw new Error('the file is too large');
}

/** As `readText`, for a name that must stay inside the directory once links are resolved. */
export async function readTextInside(directory: string, name: string): Promise<string> {
  const [base, path] = await Promise.all([realpath(directory), realpath(resolve(directory, name))]);
  const inside = relative(base, path);
  if (inside.split(sep)[0] === '..' || isAbsolute(inside))
    throw new Error(`it is outside ${directory}`);
  return await readText(path);
}

/** Replaces a file atomically, with mode 0600: readers see the old text or the new one. */
export async function replacePrivateFile(
  path: string,
  text: string,
  random: Random,
  fileSystem = systemFileSystem,
): Promise<void> {
  const draftPath = `${path}.${Buffer.from(random.bytes(8)).toString('hex')}`;
  try {
    replaceContent({ fileSystem, path, draftPath }, text, { isSynced: true });
    syncEntry(fileSystem, path);
  } catch (error) {
    throw new Error(`cannot write ${path} (${whyUnreadable(error)})`);
  }
}

const ERRNO_MESSAGES: Readonly<Record<string, string>> = {
  ENOENT: 'no such file',
  ENOTDIR: 'a component of its path is not a directory',
  EISDIR: 'it is a directory',
  EACCES: 'permission denied',
};

/** Returns a short reason for a file error, without the path that system messages include. */
export function whyUnreadable(error: unknown): string {
  if (!(error instanceof Error)) return 'unknown error';
  if (error instanceof CodedError || !('code' in error)) return error.message;
  const code = String(error.code);
  const words = ERRNO_MESSAGES[code];
  return words === undefined ? code : `${code}: ${words}`;
}

export async function othersCanRead(path: string): Promise<boolean> {
  return ((await stat(path)).mode & 0o004) !== 0;
}

/**
 * Reads a file that has only a database URL and comments. Throws `CodedError`
 * `database_url_invalid`, which names the file but never quotes it.
 */
export async function readDatabaseUrl(path: string): Promise<string> {
  const text = await readText(path).catch((error: unknown) => {
    const why = `Cannot read the database URL in ${path} (${whyUnreadable(error)}).`;
    throw new CodedError('database_url_invalid', why);
  });
  const [url, ...others] = secretLines(text);
  if (url !== undefined && others.length === 0 && !/\s/.test(url.text)) return url.text;
  const hasSpace = url !== undefined && others.length === 0;
  const advice = hasSpace ? ' In a password, encode a space as %20.' : '';
  throw new CodedError(
    'database_url_invalid',
    `${path} must contain exactly one URL and nothing else.${advice}`,
  );
}

export function hasCode(error: unknown, code: string): boolean {
  return error instanceof Error && 'code' in error && error.code === code;
}

async function readIfExists(path: string): Promise<string | undefined> {
  try {
    return await readText(path);
  } catch (error) {
    if (hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/** Makes the file's name durable too. */
function syncEntry(fileSystem: FileSystem, path: string): void {
  try {
    fileSystem.syncDirectory(dirname(path));
  } catch {
    // Not every system syncs directories.
  }
}
