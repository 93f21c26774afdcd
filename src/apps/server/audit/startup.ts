/** What a server needs before it can record audit events: its keys and a checkpoint file. */
import { constants } from 'node:fs';
import { access } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { Keyring } from '#audit/format/keyring.js';
import { CodedError } from '#runtime/failure.js';
import { systemFileSystem } from '#runtime/files/file-system.js';
import { isPresent } from '#runtime/files/is-present.js';
import { makeFolder } from '#runtime/files/make-folder.js';
import type { Random } from '#runtime/random.js';
import { chainDirectory, listSegments } from '#storage/file/chain/chain-files.js';
import { sharedEvidenceNumbers } from '#storage/writes/audit-counters.js';
import type { ServeOptions } from '../options.js';
import { openSigningKeyFile } from './signing-key-file.js';
import type { ThreadEvidenceData } from './thread-recorder.js';

/** Held by the main thread, which passes `data` to each actor thread. */
export interface ServerEvidence {
  readonly keyring: Keyring;
  readonly data: ThreadEvidenceData;
}

export async function openServerEvidence(
  options: Pick<ServeOptions, 'backend' | 'signingKeyFile' | 'checkpointFile'>,
  replica: ThreadEvidenceData['replica'],
  random: Random,
): Promise<ServerEvidence> {
  const { backend, signingKeyFile, checkpointFile } = options;
  const { keyring, pem } = await openSigningKeyFile(signingKeyFile, whyNoNewKey(backend), random);
  await requireWritable(checkpointFile);
  const shared = sharedEvidenceNumbers();
  return { keyring, data: { signingKeyPem: pem, signingKeyFile, checkpointFile, shared, replica } };
}

/**
 * Returns why a missing key must not be generated. A new key is of use only to a single server
 * whose audit log is empty.
 */
function whyNoNewKey(backend: ServeOptions['backend']): string | undefined {
  if (backend.kind !== 'file') return 'all replicas need the same file (PEM, PKCS 8, Ed25519)';
  const { dataDir } = backend;
  if (!isPresent(chainDirectory(dataDir))) return undefined;
  if (listSegments(systemFileSystem, dataDir).length === 0) return undefined;
  return (
    `the audit log in ${dataDir} needs its original key. Restore that file from a backup, or ` +
    'specify it with --signing-key-file'
  );
}

/**
 * Throws unless checkpoints can be stored, so that a server fails at startup and not at its first
 * checkpoint.
 */
async function requireWritable(path: string): Promise<void> {
  try {
    makeFolder(dirname(path));
    await access(dirname(path), constants.W_OK);
  } catch (cause) {
    const message =
      `${dirname(path)} is not writable: specify a file for published checkpoints with ` +
      '--checkpoint-file';
    throw new CodedError('checkpoint_file_unwritable', message, { cause });
  }
}
