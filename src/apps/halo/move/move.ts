/**
 * `halo move-to-postgres`: moves a setup from the file backend to a database. It prepares the
 * database, imports the data, carries over the checkpoints and archives, and rewrites `server.env`.
 *
 * Every step can be repeated, and `server.env` changes last. Until then, `halo up` either runs on
 * the complete files or does not start.
 */
import { existsSync } from 'node:fs';
import { link, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { importExitCode } from '#apps/server/commands/import/run-import.js';
import { ENVIRONMENT_FILE } from '#command-line/api/local-server.js';
import { hasCode, readDatabaseUrl } from '#command-line/files/private-file.js';
import { type Console, printable } from '#command-line/program/console.js';
import { EXIT_DONE } from '#command-line/program/exit-codes.js';
import { CodedError } from '#runtime/failure.js';
import { makeFolder } from '#runtime/files/make-folder.js';
import { copyOne, filesBelow, syncFile, syncTree } from '../backup/copy-files.js';
import { readServerOptions, readSetup } from '../backup/setup.js';
import { setupPath } from '../up/options.js';
import { prepareDatabase } from './database.js';
import { ImportOnce } from './import-once.js';
import { NewSettings } from './new-settings.js';

export interface MoveRequest {
  readonly directory: string | undefined;
  readonly urlFile: string | undefined;
  readonly ownerUrlFile: string | undefined;
  readonly insecureTls: boolean;
}

/** The errors of a hard link to another volume, or on a file system without hard links. */
const CANNOT_LINK = ['EXDEV', 'EPERM', 'ENOTSUP'];
const ALREADY_MOVED = 'This setup already uses PostgreSQL.';
const STOP_ADVICE =
  'The database is ready. Stop Halos, which interrupts running agents, and repeat this command. ' +
  'If Halos is already stopped, wait for the other command that uses its data.';

/** Returns the exit code. */
export async function runMove(request: MoveRequest, console: Console): Promise<number> {
  process.umask(0o077);
  try {
    await move(request, console);
    return EXIT_DONE;
  } catch (error) {
    if (!(error instanceof CodedError)) throw error;
    const message = error.code === 'directory_held' ? STOP_ADVICE : error.message;
    console.err(`halo: ${printable(message)} (${error.code})\n`);
    return importExitCode(error);
  }
}

async function move(request: MoveRequest, console: Console): Promise<void> {
  const print = (line: string): void => console.out(`${printable(line)}\n`);
  const path = setupPath(request.directory);
  const isMoved = async (): Promise<boolean> =>
    (await readServerOptions(path, console.environment)).backend.kind !== 'file';
  if (await isMoved()) return print(ALREADY_MOVED);
  const setup = await readSetup(path, console);
  const { insecureTls } = request;
  const urlFile = resolve(request.urlFile ?? join(path, 'secrets/database-url'));
  const usualOwnerFile = join(setup.directory, 'secrets/owner-url');
  const ownerFile = request.ownerUrlFile ?? (existsSync(usualOwnerFile) ? usualOwnerFile : urlFile);
  const serving = { url: await readDatabaseUrl(urlFile), urlFile, insecureTls };
  const owner = { url: await readDatabaseUrl(ownerFile), urlFile: ownerFile, insecureTls };

  const settings = await NewSettings.plan(setup, { urlFile, insecureTls }, console);
  await prepareDatabase(owner, serving, print);
  const data = new ImportOnce(setup, owner, console);
  const lock = await data.lock();
  try {
    // Another move may have finished since the first check.
    if (await isMoved()) return print(ALREADY_MOVED);
    await data.run(print);
    await carryFile(setup.server.checkpointFile, settings.checkpointFile);
    await carryArchives(setup.archiveDir, settings.archiveDir);
    await settings.save();
    await data.forget();
  } finally {
    lock.release();
  }

  print(`Changed ${ENVIRONMENT_FILE}:`);
  for (const line of settings.added) print(`  ${line}`);
  for (const line of settings.advice()) print(line);
}

/**
 * Copies a file. Without a source, it removes the target, which an earlier move that was undone can
 * have left, and which describes another audit log.
 */
async function carryFile(from: string, to: string): Promise<void> {
  if (from === to) return;
  if (await copyOne(from, to)) await syncFile(to);
  else await rm(to, { force: true });
}

/** Hard-links the archives, which takes no space and leaves the old directory complete. */
async function carryArchives(from: string, to: string): Promise<void> {
  if (from === to) return;
  makeFolder(to);
  for (const name of existsSync(from) ? await filesBelow(from) : []) {
    const source = join(from, name);
    const target = join(to, name);
    makeFolder(dirname(target));
    await rm(target, { force: true });
    await link(source, target).catch(async (error: unknown) => {
      if (!CANNOT_LINK.some((code) => hasCode(error, code))) throw error;
      await copyOne(source, target);
    });
  }
  await syncTree(to);
}
