/**
 * Opens the pull request for an intent. Every step can be repeated, so an attempt that was cut off
 * anywhere is completed by the next one, on any replica.
 */
import { CodedError } from '#runtime/failure.js';
import { decodeText, TextError } from '#runtime/text/decode-text.js';
import type { Forge, PullRequest } from './forge.js';

/** The change cannot be made to the base branch as it is now. Retrying would not help. */
export class ObsoleteChange extends Error {}

/** A change to one file of the policy directory. */
export interface FileEdit {
  readonly file: string;
  /**
   * Returns the validated result, or `text` itself if it already has the change. `text` is '' for a
   * missing file, and `read` returns another file of the same branch. Throws `ObsoleteChange`.
   */
  apply(text: string, read: (name: string) => Promise<string>): Promise<string>;
}

/** `body` is Markdown in which user text is already escaped. */
export interface PullRequestText {
  readonly key: string;
  readonly title: string;
  readonly body: string;
}

/** Few suffice: only another attempt for the same intent, or a reviewer, writes to the branch. */
const WRITE_ATTEMPTS = 3;

export function branchOf(key: string): string {
  return `halos-${key}`;
}

/**
 * Undefined if the base branch already has the change. Throws `ObsoleteChange` or `Forge`'s errors.
 */
export async function propose(
  forge: Forge,
  { key, title, body }: PullRequestText,
  edit: FileEdit,
): Promise<PullRequest | undefined> {
  const branch = branchOf(key);
  const existing = await forge.findPullRequest(branch);
  if (existing !== undefined) return existing;
  const { base } = forge.settings;
  // A wrong repository, base branch or token also makes every file look missing.
  if (!(await forge.hasBranch(base))) {
    throw new CodedError('forge_refused', 'the repository or its base branch was not found');
  }
  if ((await edited(forge, edit, base)) === undefined) return undefined;
  await forge.ensureBranch(branch);
  await commit(forge, edit, branch, title);
  const opened =
    // Gitea accepts a duplicate once the first is closed, so look again as late as possible.
    (await forge.findPullRequest(branch)) ??
    (await forge.openPullRequest(branch, title, `${body}\n\n<!-- halos-intent: ${key} -->`)) ??
    (await forge.findPullRequest(branch));
  if (opened === undefined)
    throw new CodedError('forge_refused', 'the forge rejected the pull request');
  return opened;
}

async function commit(
  forge: Forge,
  edit: FileEdit,
  branch: string,
  message: string,
): Promise<void> {
  for (let attempt = 0; attempt < WRITE_ATTEMPTS; attempt += 1) {
    const file = await edited(forge, edit, branch);
    if (file === undefined) return;
    if (await forge.writeFile(edit.file, file.bytes, { branch, message, sha: file.sha })) return;
  }
  throw new CodedError('forge_refused', `the forge rejected the change to ${edit.file}`);
}

/** Undefined if the file on that branch already has the change. */
async function edited(
  forge: Forge,
  edit: FileEdit,
  branch: string,
): Promise<{ bytes: Buffer; sha: string | undefined } | undefined> {
  const { bytes = Buffer.alloc(0), sha } = (await forge.readFile(edit.file, branch)) ?? {};
  const text = decoded(edit.file, bytes);
  const read = async (name: string): Promise<string> =>
    decoded(name, (await forge.readFile(name, branch))?.bytes ?? Buffer.alloc(0));
  const result = await edit.apply(text, read);
  return result === text ? undefined : { bytes: encodedLike(bytes, result), sha };
}

function decoded(name: string, bytes: Buffer): string {
  try {
    return decodeText(bytes);
  } catch (error) {
    throw error instanceof TextError ? new ObsoleteChange(`${name}: ${error.message}`) : error;
  }
}

/** Keeps the encoding, byte-order mark and line endings, so that the diff shows only the change. */
function encodedLike(original: Buffer, text: string): Buffer {
  const start = original.toString('hex', 0, 3);
  const isUtf16 = start.startsWith('fffe') || start.startsWith('feff');
  const mark = isUtf16 || start === 'efbbbf' ? '\uFEFF' : '';
  const hasCrLf = /\r\0?\n/.test(original.toString('latin1'));
  const bytes = Buffer.from(
    mark + (hasCrLf ? text.replaceAll('\n', '\r\n') : text),
    isUtf16 ? 'utf16le' : 'utf8',
  );
  return start.startsWith('feff') ? bytes.swap16() : bytes;
}
