/** `halo backup`: copies a setup and its data to a new folder, and verifies the copy. */
import { existsSync, lstatSync, statSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { basename, dirname, join, resolve, sep } from 'node:path';
import { type Console, printable } from '../../command-line/console.js';
import { EXIT_DONE, EXIT_FAILED, UsageError } from '../../command-line/exit-codes.js';
import { ENVIRONMENT_FILE } from '../../command-line/local-server.js';
import { numberText } from '../../command-line/progress-line.js';
import { CATALOG_FILE } from '../../pricing/catalog-file.js';
import { CodedError } from '../../runtime/failure.js';
import { systemClock } from '../../runtime/time/clock.js';
import { chainDirectory } from '../../storage/file/chain/chain-files.js';
import { syncFolder } from '../../storage/file/directory/atomic-file.js';
import { makeFolder } from '../../storage/file/directory/make-folder.js';
import { setupPath } from '../up/options.js';
import { copyTree, namesIn, syncTree } from './copy-files.js';
import { copyData } from './live-copy.js';
import { DATA, SETUP, writeManifest } from './manifest.js';
import { keyFilesOf, readSetup, type Setup } from './setup.js';
import { type VerifiedData, verifyData } from './verify-data.js';

export interface BackupRequest {
  readonly folder: string;
  readonly directory: string | undefined;
  readonly withKeys: boolean;
}

/** Only known names, because any other file in a setup could be a key. */
const SETTINGS = [
  ENVIRONMENT_FILE,
  'gateway.yaml',
  'prices.yaml',
  CATALOG_FILE,
  'Caddyfile',
  'compose.yaml',
  'systemd',
  '.gitignore',
];
const SECRETS = 'secrets';
const DRAFT_NAME = /^\..+\.\d+\.part$/;

/** Returns the exit code. */
export async function runBackup(request: BackupRequest, console: Console): Promise<number> {
  const setup = await readSetup(setupPath(request.directory), console);
  const folder = resolve(request.folder);
  await requireUsable(folder, setup);
  // Under another name until it is verified, so that no script takes a part for a backup.
  const draft = join(dirname(folder), `.${basename(folder)}.${process.pid}.part`);
  let verified: VerifiedData;
  try {
    verified = await writeBackup(setup, draft, request.withKeys);
    await syncTree(draft);
    await rename(draft, folder);
    await syncFolder(dirname(folder));
  } finally {
    await rm(draft, { recursive: true, force: true });
  }
  const lines = [
    `Backed up to ${folder}, and verified through audit record ${numberText(verified.head.seq)}.`,
    ...keyNotes(setup, request.withKeys),
    ...(await draftNotes(dirname(folder))),
  ];
  console.out(lines.map((line) => `${printable(line)}\n`).join(''));
  for (const gap of verified.gaps) console.err(`halo: ${printable(gap)}\n`);
  return verified.gaps.length === 0 ? EXIT_DONE : EXIT_FAILED;
}

async function requireUsable(folder: string, setup: Setup): Promise<void> {
  if (!existsSync(chainDirectory(setup.dataDir))) {
    throw new CodedError('data_missing', `${setup.dataDir} has no data: run \`halo up\` first`);
  }
  if (!isReplaceable(folder)) {
    throw new UsageError(`${folder} is a file, a link or a mount point: name a new folder`);
  }
  if ((await namesIn(folder)).length > 0) {
    throw new UsageError(`${folder} is not empty: name a new folder`);
  }
  const copied = [SECRETS, ...SETTINGS].map((name) => join(setup.directory, name));
  const parent = [setup.dataDir, setup.server.policyDir, ...copied].find(
    (one) => one !== null && isBelow(folder, one),
  );
  if (parent) throw new UsageError(`${folder} is inside ${parent}: name a folder outside it`);
}

/** Whether the finished backup can be renamed to this path. */
function isReplaceable(folder: string): boolean {
  const found = lstatSync(folder, { throwIfNoEntry: false });
  if (found === undefined) return true;
  return found.isDirectory() && found.dev === statSync(dirname(folder)).dev;
}

/** They are not removed, because one can belong to a backup that runs on another machine. */
async function draftNotes(parent: string): Promise<string[]> {
  const drafts = (await namesIn(parent)).filter((name) => DRAFT_NAME.test(name));
  return drafts
    .map((name) => join(parent, name))
    .filter((path) => existsSync(join(path, SETUP)))
    .map((path) => `${path} is an unfinished backup. Delete it, unless that is still running.`);
}

async function writeBackup(setup: Setup, folder: string, withKeys: boolean): Promise<VerifiedData> {
  const { directory, dataDir, server } = setup;
  makeFolder(folder);
  for (const name of withKeys ? [...SETTINGS, SECRETS] : SETTINGS) {
    await copyTree(join(directory, name), join(folder, SETUP, name));
  }
  if (server.policyDir !== null) await copyTree(server.policyDir, join(folder, SETUP, 'policy'));
  for (const path of withKeys ? keyFilesOf(setup) : []) {
    if (dirname(path) === dataDir) await copyTree(path, join(folder, DATA, basename(path)));
  }
  await copyData(setup, join(folder, DATA));
  const manifest = await writeManifest(folder, new Date(systemClock.wallMs()).toISOString());
  return verifyData(folder, manifest, server.signingKeyFile);
}

function keyNotes(setup: Setup, withKeys: boolean): string[] {
  if (!withKeys) return ['It has no keys. A restore needs them, so keep secrets/ somewhere safe.'];
  const elsewhere = keyFilesOf(setup).filter(
    (path) => dirname(path) !== setup.dataDir && !isBelow(path, join(setup.directory, SECRETS)),
  );
  return [
    'It contains keys: protect it as you protect secrets/.',
    ...elsewhere.map((path) => `It lacks ${path}, which is outside secrets/.`),
  ];
}

function isBelow(path: string, folder: string): boolean {
  return (path + sep).startsWith(folder + sep);
}
