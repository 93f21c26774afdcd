/**
 * Opens a pull request for a change to the policy repository: creates its branch, commits the
 * edited file, and opens the request. Every step can be repeated, so an attempt that was cut off
 * anywhere is completed by the next one, on any replica.
 */
import { CodedError } from '#runtime/failure.js';
import { editedBytes, type FileEdit } from '../file-edit.js';
import type { Forge, PullRequest } from './forge.js';

/** `body` is Markdown in which user text is already escaped. */
export interface PullRequestText {
  readonly key: string;
  readonly title: string;
  readonly body: string;
}

/** Few attempts suffice: only a retry of the same change, or a reviewer, writes to the branch. */
const WRITE_ATTEMPTS = 3;

export function branchOf(key: string): string {
  return `halos-${key}`;
}

/**
 * Returns the pull request, or undefined if the base branch already has the change. Throws
 * `ObsoleteChange` or `Forge`'s errors.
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

/** Returns the edited file, or undefined if the file on that branch already has the change. */
async function edited(
  forge: Forge,
  edit: FileEdit,
  branch: string,
): Promise<{ bytes: Buffer; sha: string | undefined } | undefined> {
  const { bytes = Buffer.alloc(0), sha } = (await forge.readFile(edit.file, branch)) ?? {};
  const read = async (name: string): Promise<Buffer> =>
    (await forge.readFile(name, branch))?.bytes ?? Buffer.alloc(0);
  const result = await editedBytes(edit, bytes, read);
  return result && { bytes: result, sha };
}
