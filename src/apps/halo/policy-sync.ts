/**
 * `halo policy sync`: deploys a Git branch's policy if it passes its check and its tests.
 *
 * The directory has the repository's cache, one folder per version, and the link `current`, which
 * is the server's policy directory. Replacing the link is the only step that the server can see.
 *
 * Trials are `*.cedar.trial` files with proposed rules. They are deployed too, but a fault in one
 * never fails a deployment.
 */

import { existsSync } from 'node:fs';
import {
  mkdir,
  mkdtemp,
  open,
  readdir,
  readlink,
  rename,
  rm,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { basename, join } from 'node:path';
import { SETTINGS_NAMES } from '#apps/server/modules.js';
import { checkFiles } from '#apps/server/policy/check-files.js';
import {
  FILES_MAX,
  isInIgnoredFolder,
  POLICY_BYTES_MAX,
  readPolicyDirectory,
  readTrials,
  TRIALS_MAX,
} from '#apps/server/policy/policy-directory.js';
import {
  ORIGIN_FILE,
  type PolicyOrigin,
  readOrigin,
  VERSION_PREFIX,
} from '#apps/server/policy/policy-origin.js';
import { ruleIssues, teamNamesOf } from '#apps/server/policy/vanished-names.js';
import { replacePrivateFile } from '#command-line/files/private-file.js';
import type { CommandOutput } from '#command-line/program/command.js';
import { printable } from '#command-line/program/console.js';
import { intendedFileName, isPolicyFile, trialFileName } from '#policy/files/file-names.js';
import { systemFileSystem } from '#runtime/files/file-system.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { lockDirectory } from '#storage/file/directory/directory-lock.js';
import { type Entry, PolicyBranch } from './policy-branch.js';
import { checkPolicy } from './policy-check.js';
import { issueLine } from './policy-issues.js';
import { checkProposed, testActive } from './policy-proposed.js';

const LINK = 'current';
const TESTS = 'tests.yaml';
const TESTS_BY_ANOTHER_SPELLING = /^tests\.ya?ml$/i;
/** The longest failure that is saved. It is enough for the console to show the first errors. */
const REASON_LENGTH_MAX = 2_000;

export interface Source {
  readonly repository: string;
  readonly branch: string;
  /** Without slashes at its ends. */
  readonly folder: string;
}

export async function syncPolicy(directory: string, source: Source): Promise<CommandOutput> {
  await mkdir(directory, { recursive: true });
  using _lock = await lockDirectory({
    dataDir: directory,
    fileSystem: systemFileSystem,
    random: systemRandom,
  });
  return await syncLocked(directory, source);
}

async function syncLocked(directory: string, source: Source): Promise<CommandOutput> {
  const { repository, branch, folder } = source;
  const current = join(directory, LINK);
  const deployed = await readOrigin(current);
  const git = new PolicyBranch(join(directory, 'repository'));
  let commit: string | undefined;
  try {
    commit = await git.fetch(repository, branch);
    const isSame = deployed?.commit === commit && deployed.folder === folder;
    if (isSame) await saveOrigin(current, { ...source, commit, digest: deployed.digest });
    const trial = isSame ? '' : await deploy(directory, git, { branch, folder, commit });
    const tested = existsSync(join(current, TESTS));
    const note = tested ? '' : `no examples were run: the policy directory has no ${TESTS}\n`;
    const text = `${isSame ? 'unchanged' : 'deployed'}: commit ${commit}\n${note}${trial}`;
    return { value: { commit, deployed: !isSame, tested }, text };
  } catch (error) {
    const reason = (error as Error).message.trim().slice(0, REASON_LENGTH_MAX);
    const failure = { ...(commit && { commit }), reason };
    if (deployed !== undefined) await saveOrigin(current, { ...deployed, failure });
    const kept = deployed ? `commit ${deployed.commit} stays deployed` : 'nothing is deployed';
    const lines = [...reason.split('\n'), commit ? `rejected commit ${commit}; ${kept}` : kept];
    const text = lines.map((line) => `${printable(line)}\n`).join('');
    return { value: { commit: deployed?.commit, deployed: false, failure }, text, hasFailed: true };
  }
}

/**
 * Writes, checks and tests the commit's policy, and then moves the link. Throws the reason if the
 * policy is not acceptable. Returns the report on its trials.
 */
async function deploy(
  directory: string,
  git: PolicyBranch,
  origin: Pick<PolicyOrigin, 'branch' | 'folder' | 'commit'>,
): Promise<string> {
  const all = await git.list(origin.commit, origin.folder);
  const entries = policyEntries(all);
  // A version stays until the run after the one that replaced it, as the server may be reading it.
  await removeOldVersions(directory);
  const version = await mkdtemp(join(directory, VERSION_PREFIX));
  for (const entry of entries) {
    await writeFile(join(version, entry.path), await git.read(entry), { flush: true });
  }
  const omitted = await writeTrials(version, git, all);
  const checked = await checkPolicy(version);
  const { policy, ready, digest, output } = checked;
  if (policy === undefined || ready === undefined) throw new Error(output.text);
  // A running server would reject this too, but a server that restarts loads what is deployed.
  const deployed = await readPolicyDirectory(join(directory, LINK)).catch(() => []);
  const vanished = ruleIssues(() => teamNamesOf(checkFiles(deployed).ready), ready);
  if (vanished.length > 0) throw new Error(vanished.map(issueLine).join('\n'));
  const tests = join(version, TESTS);
  const tested = existsSync(tests)
    ? await testActive(policy, tests, await readTrials(version))
    : undefined;
  if (tested?.hasFailed) throw new Error(tested.text);
  await saveOrigin(version, { ...origin, digest });
  const folder = await open(version);
  await folder.sync().finally(() => folder.close());
  const next = join(directory, 'next');
  await rm(next, { force: true });
  await symlink(basename(version), next);
  await rename(next, join(directory, LINK));
  const report = await checkProposed(version, checked).then(
    (proposed) => proposed?.output.text ?? '',
    (error: Error) => `the trial could not be checked: ${printable(error.message)}\n`,
  );
  // A mistake fails the check, but must not hold back a commit, which can be an urgent ban.
  const mistakes = checked.issues.filter(({ severity }) => severity === 'error');
  return mistakes.map((issue) => `${issueLine(issue)}\n`).join('') + omitted + report;
}

/** Writes the trial files, which never fails a deployment. Returns a line for each one left out. */
async function writeTrials(
  version: string,
  git: PolicyBranch,
  all: readonly Entry[],
): Promise<string> {
  const trials = all.filter(({ path }) => trialFileName(path) && !isInIgnoredFolder(path));
  let omitted = '';
  let bytesLeft = 2 * POLICY_BYTES_MAX;
  // With one more than the limit, the server reports that there are too many.
  for (const entry of trials.slice(0, TRIALS_MAX + 1)) {
    try {
      if (entry.path.includes('/')) throw new Error('it is in a subfolder');
      if (!entry.isRegular) throw new Error('it is not a regular file');
      if (entry.bytes > bytesLeft) throw new Error('it is too large');
      bytesLeft -= entry.bytes;
      await writeFile(join(version, entry.path), await git.read(entry), { flush: true });
    } catch (error) {
      omitted += `${printable(`${entry.path} is not deployed: ${(error as Error).message}`)}\n`;
    }
  }
  return omitted;
}

/** Selects the policy's files. Throws if one that looks like part of the policy cannot be taken. */
function policyEntries(all: readonly Entry[]): Entry[] {
  const paths = new Set(all.map(({ path }) => path));
  const topLevel = all.filter(({ path }) => !path.includes('/'));
  for (const { path } of all.filter((one) => !isInIgnoredFolder(one.path))) {
    const intended = intendedFileName(path, paths, SETTINGS_NAMES);
    if (intended !== undefined) throw new Error(`${path} is not loaded: move it to ${intended}`);
  }
  const misnamed = topLevel.find(({ path }) => isMisnamedTests(path, paths));
  if (misnamed !== undefined) throw new Error(`${misnamed.path} is not run: move it to ${TESTS}`);
  const files = topLevel.filter(({ path }) => isPolicyFile(path, SETTINGS_NAMES));
  // An empty policy is valid, but would remove every budget.
  if (files.length === 0) throw new Error('the folder has no policy files; check --folder');
  const wanted = [...files, ...topLevel.filter(({ path }) => path === TESTS)];
  const irregular = wanted.find(({ isRegular }) => !isRegular);
  if (irregular !== undefined) throw new Error(`${irregular.path} is not a regular file`);
  const bytes = wanted.reduce((sum, entry) => sum + entry.bytes, 0);
  if (files.length > FILES_MAX || bytes > 2 * POLICY_BYTES_MAX) {
    throw new Error(`a policy can have ${FILES_MAX} files and ${POLICY_BYTES_MAX} bytes`);
  }
  return wanted;
}

/**
 * Whether the file looks like a misnamed `tests.yaml`. Next to that file, a similar name can be
 * intended, for `halo policy test DIR FILE`.
 */
function isMisnamedTests(path: string, all: ReadonlySet<string>): boolean {
  if (intendedFileName(path, all, [TESTS]) !== TESTS) return false;
  return !all.has(TESTS) || TESTS_BY_ANOTHER_SPELLING.test(path);
}

async function removeOldVersions(directory: string): Promise<void> {
  const current = await readlink(join(directory, LINK)).catch(() => '');
  const old = (await readdir(directory)).filter(
    (name) => name.startsWith(VERSION_PREFIX) && name !== current,
  );
  for (const name of old) await rm(join(directory, name), { recursive: true, force: true });
}

/**
 * Records which commit a version is from. The repository's URL can have a password, so is omitted.
 */
function saveOrigin(version: string, origin: Omit<PolicyOrigin, 'checkedAtMs'>): Promise<void> {
  const { branch, folder, commit, digest, failure } = origin;
  const saved = { branch, folder, commit, digest, failure, checkedAtMs: systemClock.wallMs() };
  return replacePrivateFile(join(version, ORIGIN_FILE), JSON.stringify(saved), systemRandom);
}
