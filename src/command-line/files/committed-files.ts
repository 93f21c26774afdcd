/** Reads files from the current commit of a Git checkout, to compare them with those in use. */
import { execFile } from 'node:child_process';
import { realpath, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { decodeText } from '#runtime/text/decode-text.js';

/** Local reads take milliseconds. */
const GIT_MS_MAX = 5_000;
/** Twice the size of the largest policy. */
const OUTPUT_BYTES_MAX = 8 * 1_048_576;

export interface CommittedFiles {
  readonly commit: string;
  readonly files: readonly { readonly name: string; readonly text: string }[];
}

/**
 * Reads the wanted files of a directory, without subdirectories, as of `HEAD`. Undefined outside a
 * checkout, or if Git is missing or fails.
 */
export async function committedFiles(
  directory: string,
  isWanted: (name: string) => boolean,
): Promise<CommittedFiles | undefined> {
  try {
    if (!(await isInCheckout(await realpath(directory)))) return undefined;
    const commit = String(await git(directory, ['rev-parse', '--verify', 'HEAD'])).trim();
    const listing = String(await git(directory, ['ls-tree', '-l', '-z', commit]));
    const entries = listing.split('\0').flatMap((line) => {
      const [, id, size, name] = /^\d+ blob (\w+) +(\d+)\t(.+)$/s.exec(line) ?? [];
      return name !== undefined && isWanted(name) ? { id, bytes: Number(size), name } : [];
    });
    const ids = entries.map(({ id }) => `${id}\n`).join('');
    // Each blob has a header line before it, and a line break after it.
    const blobs = await git(directory, ['cat-file', '--batch'], ids);
    let next = 0;
    const files = entries.map(({ name, bytes }) => {
      const start = blobs.indexOf('\n', next) + 1;
      next = start + bytes + 1;
      return { name, text: decodeText(blobs.subarray(start, start + bytes)) };
    });
    return { commit, files };
  } catch {
    return undefined;
  }
}

/** The current commit, if it has each of these files with exactly this text. */
export async function commitWith(
  sources: readonly { readonly path: string; readonly text: string }[],
): Promise<string | undefined> {
  const commits = new Set<string>();
  for (const { path, text } of sources) {
    const real = await realpath(path).catch(() => path);
    const found = await committedFiles(dirname(real), (name) => name === basename(real));
    if (found?.files[0]?.text !== text) return undefined;
    commits.add(found.commit);
  }
  return commits.size === 1 ? [...commits][0] : undefined;
}

/** Looks for `.git`, which saves starting a process where there is no checkout. */
async function isInCheckout(directory: string): Promise<boolean> {
  if (await stat(join(directory, '.git')).catch(() => undefined)) return true;
  return dirname(directory) !== directory && isInCheckout(dirname(directory));
}

async function git(cwd: string, args: readonly string[], input = ''): Promise<Buffer> {
  const running = promisify(execFile)('git', args, {
    cwd,
    encoding: 'buffer',
    timeout: GIT_MS_MAX,
    maxBuffer: OUTPUT_BYTES_MAX,
    // A partial clone would otherwise fetch the files that it lacks.
    env: { ...process.env, GIT_ALLOW_PROTOCOL: '' },
  });
  running.child.stdin?.on('error', () => undefined).end(input);
  return (await running).stdout;
}
