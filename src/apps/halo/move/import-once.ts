/**
 * The import step of `halo move-to-postgres`, which is safe to repeat. It imports a setup's data,
 * and retires its directory so that no server starts on it. A note of what was being imported lets
 * a later run tell its own finished import from a database with other data, or with an outdated
 * copy.
 */
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import {
  importAll,
  importedText,
  lockUntilRetired,
} from '#apps/server/commands/import/run-import.js';
import { readText, replacePrivateFile } from '#command-line/files/private-file.js';
import type { Console } from '#command-line/program/console.js';
import { CodedError } from '#runtime/failure.js';
import { parseObject } from '#runtime/json.js';
import { systemRandom } from '#runtime/random.js';
import type { DirectoryLock } from '#storage/file/directory/directory-lock.js';
import { isRetired, retire } from '#storage/file/directory/retired.js';
import { StoppedStore } from '#storage/file/directory/stopped-store.js';
import { inspectDestination } from '#storage/postgres/import/destination.js';
import { requireImportable } from '#storage/postgres/import/import.js';
import type { Setup } from '../backup/setup.js';
import type { Role } from './database.js';

const NOTE_FILE = 'data/move-to-postgres.json';

export class ImportOnce {
  private readonly noteFile: string;

  constructor(
    private readonly setup: Setup,
    private readonly owner: Role,
    private readonly console: Console,
  ) {
    this.noteFile = join(setup.directory, NOTE_FILE);
  }

  /** Locks the data directory, which fails while Halos runs. */
  async lock(): Promise<DirectoryLock> {
    try {
      return await lockUntilRetired(this.setup.dataDir);
    } catch (error) {
      // Halos is probably running. Before the operator is told to stop it, check that the database
      // would accept the import, so that the downtime is not wasted.
      if (!existsSync(this.noteFile)) await requireImportable(this.owner, { newestTimeMs: 0 });
      throw error;
    }
  }

  /** Imports the data unless an earlier run has, and retires the directory. Requires the lock. */
  async run(print: (line: string) => void): Promise<void> {
    const { dataDir, server } = this.setup;
    const note = existsSync(this.noteFile) ? parseObject(await readText(this.noteFile)) : undefined;
    const { epoch, headHash } = await inspectDestination(this.owner);
    const isImported =
      note !== undefined && note['epoch'] === epoch && !!headHash && note['headHash'] === headHash;
    if (isImported && isRetired(dataDir)) return print('The data is already imported.');

    const { head, newestTimeMs, bytes } = await StoppedStore.open({ dataDir, holdsLock: true });
    // A fingerprint of the data. The audit log's head is not enough: recording usage changes the
    // files without adding an audit record.
    const files = `${head.hash} ${newestTimeMs} ${bytes}`;
    if (isImported && note['files'] === files) print('The data is already imported.');
    else if (isImported) throw outdatedCopy();
    else {
      // Write the note only for an empty database. If the database has other data, the import below
      // fails, and a note could make a later run mistake that data for this import.
      if (!headHash) await this.writeNote({ epoch, headHash: head.hash, files });
      const { urlFile, insecureTls = false } = this.owner;
      const { signingKeyFile, checkpointFile } = server;
      const source = { dataDir, signingKeyFile, checkpointFile, hasChain: true, holdsLock: true };
      const options = { ...source, urlFile, insecureTls, retire: true, json: false };
      print(importedText(await importAll(options, print, this.console)));
    }
    await retire(dataDir);
  }

  /** Removes the note, once the move is complete. */
  async forget(): Promise<void> {
    await rm(this.noteFile, { force: true });
  }

  private writeNote(note: object): Promise<void> {
    return replacePrivateFile(this.noteFile, `${JSON.stringify(note)}\n`, systemRandom);
  }
}

function outdatedCopy(): CodedError {
  return new CodedError(
    'database_not_empty',
    'Halos has run on its files since they were imported, so the copy in the database is ' +
      'outdated. Drop the database, create it again, and repeat this command.',
  );
}
