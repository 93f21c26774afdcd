/** Entry point of the storage thread: opens the directory, then serves one session per port. */
import { type MessagePort, parentPort, workerData } from 'node:worker_threads';
import { parseKeyring } from '#audit/format/keyring.js';
import { DEFAULT_MASKING } from '#audit/masking/default-masking.js';
import { MASKING_LABEL, prepareMasking } from '#audit/masking/masking.js';
import { isDiskFull } from '#runtime/files/disk-full.js';
import { systemFileSystem } from '#runtime/files/file-system.js';
import type { Log, LogFields } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { type DirectLinker, directLinker } from '../../chain-linker.js';
import { StoreError } from '../../store-error.js';
import type { FromWorker, StorageThreadData, ToWorker } from '../client/storage-thread.js';
import { type DirectoryLock, lockDirectory } from '../directory/directory-lock.js';
import { releaseInodes } from '../directory/reserve.js';
import type { Request } from '../protocol.js';
import { FileDatabase } from './file-database.js';
import { FileSession } from './file-session.js';

/** The lock's socket, and its link, which tmpfs counts too. */
const LOCK_INODES = 2;

const { dataDir, signingKeyPem, reserveBytes } = workerData as StorageThreadData;

function notifyParent(message: FromWorker): void {
  parentPort?.postMessage(message);
}

function forward(level: keyof Log): (fields: LogFields, message: string) => void {
  return (fields, message) => notifyParent({ type: 'log', level, fields, message });
}

const log: Log = {
  debug: forward('debug'),
  info: forward('info'),
  warn: forward('warn'),
  error: forward('error'),
};

/** Serves the port until it closes, which it also does when the thread at its other end dies. */
function serve(database: FileDatabase, port: MessagePort): void {
  const session = new FileSession(database, (answer) => port.postMessage(answer));
  port.on('message', (request: Request) => session.receive(request));
  port.on('close', () => session.end());
}

async function end(database: FileDatabase, lock: DirectoryLock): Promise<void> {
  await database.close();
  lock.release();
  process.exit(0);
}

async function start(): Promise<void> {
  const environment = { dataDir, fileSystem: systemFileSystem, random: systemRandom };
  const lock = await lockDirectory(environment).catch((error: Error) => {
    if (!isDiskFull(error.cause)) throw error;
    releaseInodes(environment, LOCK_INODES);
    return lockDirectory(environment);
  });
  const database = FileDatabase.open({
    ...environment,
    clock: systemClock,
    log,
    keepsEditedRecords: true,
    reserveBytes,
    ...(signingKeyPem === undefined ? {} : { linker: linkerOf(signingKeyPem) }),
  });
  parentPort?.on('message', (message: ToWorker) => {
    if (message.type === 'connect') serve(database, message.port);
    else void end(database, lock);
  });
  notifyParent({ type: 'opened', heads: database.sharedHeads });
}

function linkerOf(pem: string): DirectLinker {
  const keyring = parseKeyring(pem);
  const masking = prepareMasking(DEFAULT_MASKING, keyring.derive(MASKING_LABEL));
  return directLinker({ keyring, masking, clock: systemClock, random: systemRandom });
}

start().catch((error: unknown) => {
  const { code, message } =
    error instanceof StoreError
      ? error
      : {
          code: 'store_unavailable' as const,
          message: `Failed to open storage: ${String(error)}`,
        };
  notifyParent({ type: 'failed', code, message });
});
