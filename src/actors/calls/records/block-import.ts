/** Turns blocks into documents of call records, which an import then moves into their table. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { CodedError } from '#runtime/failure.js';
import { fromJson } from '#runtime/json.js';
import type { CopiedRow } from '#storage/copied-rows.js';
import { blockJson } from './block-file.js';
import { activityFolder, BLOCK_KIND, type BlockSummary } from './block-summary.js';

/** Replaces a block's summary with its records. Returns any other row unchanged. */
export function withBlockRecords(row: CopiedRow, dataDir: string): CopiedRow {
  const [kind, id = '', version = 1, body] = row.values;
  if (row.table !== 'documents' || kind !== BLOCK_KIND || row.isDeleted === true) return row;
  const path = join(activityFolder(dataDir), String(id));
  const { count } = fromJson(String(body)) as BlockSummary;
  // A later row deletes a block that was replaced, whose file is gone.
  const records = existsSync(path) ? recordsIn(path, count) : '[]';
  return { ...row, values: [kind, id, version, records, null] };
}

function recordsIn(path: string, count: number): string {
  const bytes = readFileSync(path);
  try {
    return blockJson(bytes, count);
  } catch (cause) {
    throw new CodedError('damaged', `The activity file ${path} is damaged: remove it.`, { cause });
  }
}
