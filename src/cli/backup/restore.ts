/**
 * `halo restore`. The data is prepared in a folder of its own, so the setup is unchanged until the
 * last step, and no client ever sees data that lacks a later kill.
 */
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import {
  hasFailed,
  type RedoOutcome,
  redoLine,
  redoOne,
} from '../../actors/audit/chain/redo-command.js';
import { ARCHIVE_FOLDER, ARCHIVE_NAME_PATTERN } from '../../audit-format/format.js';
import { parseKeyring } from '../../audit-format/keyring.js';
import { type Console, printable } from '../../command-line/console.js';
import { CHECKPOINTS_NAME } from '../../command-line/data-location.js';
import { DEFAULT_SETUP_DIR, ENVIRONMENT_FILE } from '../../command-line/local-server.js';
import { readText } from '../../command-line/private-file.js';
import { CodedError } from '../../runtime/failure.js';
import { systemRandom } from '../../runtime/random.js';
import { systemClock } from '../../runtime/time/clock.js';
import { keepProcessAlive } from '../../runtime/time/keep-alive.js';
import { checkpointFile } from '../../storage/file/chain/checkpoint-file.js';
import { syncFolder } from '../../storage/file/directory/atomic-file.js';
import { lockDirectory } from '../../storage/file/directory/directory-lock.js';
import { systemFileSystem } from '../../storage/file/directory/file-system.js';
import { setupPath } from '../up/options.js';
import { copyNew, copyOne, syncTree } from './copy-files.js';
import { type LaterChanges, readLaterChanges } from './later-changes.js';
import { DATA, filesIn, type Manifest, readVerified, SETUP } from './manifest.js';
import { addMissingPolicy, addMissingSettings } from './missing-settings.js';
import { privateOptions, reapply, recordRestore } from './prepare-data.js';
import { keyFilesOf, readSetup, type Setup } from './setup.js';
import { verifyData } from './verify-data.js';

export interface RestoreRequest {
  readonly folder: string;
  readonly directory: string | undefined;
  readonly auditLog: string | undefined;
  readonly acceptsLoss: boolean;
  readonly isDry: boolean;
}

interface Restore extends RestoreRequest {
  readonly manifest: Manifest;
  readonly setup: Setup;
  readonly print: (line: string) => void;
}

const ACCEPT = 'add --accept-lost-changes and repeat them yourself';

export async function runRestore(request: RestoreRequest, console: Console): Promise<void> {
  process.umask(0o077);
  const print = (line: string): void => console.out(`${printable(line)}\n`);
  const folder = resolve(request.folder);
  const manifest = await readVerified(folder);
  const path = targetPath(request.directory);
  const added = request.isDry ? [] : await addMissingSettings(folder, manifest, path);
  if (added.length > 0) print(`Added to ${path} from the backup: ${added.join(', ')}.`);
  const settings = existsSync(join(path, ENVIRONMENT_FILE)) ? path : join(folder, SETUP);
  const setup = await readSetup(path, console, join(settings, ENVIRONMENT_FILE));
  const { policyDir } = setup.server;
  if (!request.isDry && policyDir && (await addMissingPolicy(folder, manifest, policyDir))) {
    print(`Added the policy in ${policyDir} from the backup.`);
  }
  const restore = { ...request, folder, manifest, setup, print };
  const allowExit = keepProcessAlive();
  const isLocked = !request.isDry && existsSync(setup.dataDir);
  const environment = {
    dataDir: setup.dataDir,
    fileSystem: systemFileSystem,
    random: systemRandom,
  };
  try {
    const lock = isLocked ? await lockDirectory(environment).catch(withAdvice) : undefined;
    await restoreData(restore).finally(() => lock?.release());
  } finally {
    allowExit();
  }
}

/** On a new machine, the keys are all that marks the working directory as the setup. */
function targetPath(named: string | undefined): string {
  const isHere = !existsSync(DEFAULT_SETUP_DIR) && existsSync('secrets/signing-key.pem');
  return setupPath(named ?? (isHere ? '.' : undefined));
}

function withAdvice(error: unknown): never {
  if (!(error instanceof CodedError) || error.code !== 'directory_held') throw error;
  throw new CodedError(error.code, `${error.message} Stop \`halo up\` first.`);
}

async function restoreData(restore: Restore): Promise<void> {
  const { folder, manifest, setup, print } = restore;
  const keyFile = signingKeyOf(restore);
  const { head, gaps } = await verifyData(folder, manifest, keyFile);
  print(`The backup of ${manifest.createdAt} is intact.`);
  for (const gap of gaps) print(gap);
  const keyring = parseKeyring(await readText(keyFile));
  const later = await readLaterChanges(setup, restore.auditLog, head, keyring);
  if (later.doubt !== undefined) {
    const risk = `Kills and revocations since the backup may be undone: ${later.doubt}.`;
    if (!restore.acceptsLoss && !restore.isDry) {
      const advice = `Name a log that continues the backup with --audit-log, or ${ACCEPT}.`;
      throw new CodedError('changes_unknown', `${risk} ${advice}`);
    }
    print(risk);
    print('Every device that has enrolled or rotated its credential since then must enroll again.');
  }
  if (later.until !== undefined) print(`The audit log has the later changes until ${later.until}.`);
  if (restore.isDry) {
    for (const redo of later.redos) print(redoLine(await redoOne(redo)));
    return;
  }
  const staged = `${setup.dataDir}.restoring`;
  try {
    await stage(restore, staged, later);
    await swap(restore, staged);
  } finally {
    await rm(staged, { recursive: true, force: true });
  }
}

function signingKeyOf({ folder, setup, isDry }: Restore): string {
  const own = setup.server.signingKeyFile;
  // A dry run has not added the backup's secrets/ to the setup.
  const notAdded = isDry ? [join(folder, SETUP, relative(setup.directory, own))] : [];
  const found = [own, join(folder, DATA, basename(own)), ...notAdded].find(existsSync);
  if (found !== undefined) return found;
  const message = `the backup has no keys, and ${own} is missing: put back your copy of secrets/`;
  throw new CodedError('signing_key_missing', message);
}

async function stage(restore: Restore, staged: string, later: LaterChanges): Promise<void> {
  const { folder, manifest, setup, print } = restore;
  await rm(staged, { recursive: true, force: true });
  for (const path of filesIn(manifest, DATA)) {
    await copyOne(join(folder, DATA, path), join(staged, path));
  }
  await keepOwnFiles(setup, staged, later);
  const { policyDir } = setup.server;
  const policy = policyDir && existsSync(policyDir) ? policyDir : join(folder, SETUP, 'policy');
  const options = privateOptions(setup, staged, policy);
  await recordRestore(staged, options);
  const outcomes: RedoOutcome[] =
    later.redos.length === 0 ? [] : await reapply(options, later.redos);
  for (const outcome of outcomes) print(redoLine(outcome));
  if (outcomes.some(hasFailed) && !restore.acceptsLoss) {
    throw new CodedError(
      'changes_unknown',
      `some changes failed, so nothing was restored: ${ACCEPT}`,
    );
  }
  if (setup.archiveDir === join(setup.dataDir, ARCHIVE_FOLDER)) return;
  await copyNew(join(staged, ARCHIVE_FOLDER), setup.archiveDir, ARCHIVE_NAME_PATTERN);
  if (existsSync(setup.archiveDir)) await syncTree(setup.archiveDir);
  await rm(join(staged, ARCHIVE_FOLDER), { recursive: true, force: true });
}

/** Current keys win over the backup's, and later checkpoints show which records are lost. */
async function keepOwnFiles(setup: Setup, staged: string, later: LaterChanges): Promise<void> {
  const { dataDir } = setup;
  const published = join(dataDir, CHECKPOINTS_NAME);
  const isReadable = await checkpointFile(published)
    .read()
    .then(
      () => true,
      () => false,
    );
  const kept = [
    ...keyFilesOf(setup),
    ...(isReadable && later.doubt === undefined ? [published] : []),
  ];
  for (const path of kept) {
    if (dirname(path) === dataDir && existsSync(path))
      await copyOne(path, join(staged, basename(path)));
  }
}

async function swap({ setup: { dataDir }, print }: Restore, staged: string): Promise<void> {
  await syncTree(staged);
  if (existsSync(dataDir)) {
    const time = new Date(systemClock.wallMs()).toISOString().replaceAll(/[-:.]/g, '');
    const kept = `${dataDir}.replaced-${time}`;
    await rename(dataDir, kept).catch(({ code }: NodeJS.ErrnoException) => {
      const message = `${dataDir} cannot be renamed (${code}): it must not be a mount point`;
      throw new CodedError('data_dir_unusable', message);
    });
    print(`The replaced data is in ${kept}.`);
  }
  await rename(staged, dataDir);
  await syncFolder(dirname(dataDir));
  print('Restored. Start Halos again.');
}
