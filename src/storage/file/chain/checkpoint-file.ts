import { mkdir, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { replaceFile } from '#runtime/files/atomic-file.js';
import { giveToFolderOwner } from '#runtime/files/folder-owner.js';
import { parseObject } from '#runtime/json.js';
import {
  type PublishedCheckpoint,
  type PublishedCheckpoints,
  withoutLost,
  withPublished,
} from '../../published-checkpoints.js';
import { StoreError } from '../../store-error.js';

const HASH_PATTERN = /^[0-9a-f]{64}$/;

/**
 * Updates are atomic and reread the file first, so two processes on a host can share it. There is
 * no lock, so one of two simultaneous updates can be lost.
 */
export function checkpointFile(path: string): PublishedCheckpoints {
  const read = async (): Promise<readonly PublishedCheckpoint[]> => {
    let text: string;
    try {
      text = await readFile(path, 'utf8');
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
      throw error;
    }
    return parsed(text, path);
  };
  // A scheduled checkpoint can overlap a requested one, and both would use one temporary file.
  let previous: Promise<unknown> = Promise.resolve();
  const update = (change: (kept: readonly PublishedCheckpoint[]) => PublishedCheckpoint[]) => {
    const updated = previous.then(async () => save(path, change(await read())));
    previous = updated.catch(() => undefined);
    return updated;
  };
  return {
    path,
    read,
    add: (checkpoint) => update((kept) => withPublished(kept, checkpoint)),
    forget: (lost) => update((kept) => withoutLost(kept, lost)),
  };
}

function parsed(text: string, path: string): readonly PublishedCheckpoint[] {
  const { checkpoints } = parseObject(text) ?? {};
  if (Array.isArray(checkpoints) && checkpoints.every(isCheckpoint)) return checkpoints;
  const message = `${path} is not a valid checkpoint file: restore it, or accept a restore`;
  throw new StoreError('damaged', message);
}

function isCheckpoint(value: unknown): value is PublishedCheckpoint {
  const { chain, seq, hash } = (value ?? {}) as Partial<PublishedCheckpoint>;
  return (
    (chain === undefined || (typeof chain === 'string' && HASH_PATTERN.test(chain))) &&
    typeof seq === 'number' &&
    Number.isSafeInteger(seq) &&
    seq > 0 &&
    typeof hash === 'string' &&
    HASH_PATTERN.test(hash)
  );
}

async function save(path: string, checkpoints: readonly PublishedCheckpoint[]): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  const file = await replaceFile(path, 0o600);
  try {
    await file.write(`${JSON.stringify({ checkpoints })}\n`);
    await file.keep();
    giveToFolderOwner(path);
  } catch (error) {
    await file.drop();
    throw error;
  }
}
