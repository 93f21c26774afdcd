/**
 * Reads a running server's audit log through the API, so that `halo audit redo` can compare it with
 * the lost history. It implements `KeptLog` of `kept-log.ts`.
 *
 * The "kept" log is the one that the restored server has. Its old records move to archives at any
 * time, after which the API no longer returns them. The whole read then starts again.
 */
import type { AuditSource, Fields } from '#actors/audit-chain/cli/source.js';
import { KIND_GENESIS, KIND_KEY_ROTATED } from '#audit/format/format.js';
import { ApiError } from '#command-line/api/api.js';
import { enteredEpoch, isRelevant, keyIdAfter, textAt } from './changes.js';
import type { KeptLog, KeptRecord } from './kept-log.js';
import { timeOf } from './runs.js';

/**
 * How often the read is tried. A restored server archives what is due within moments, then seldom.
 */
const ATTEMPTS_MAX = 10;
const EMPTY = 'the server’s audit log is empty: is this the restored data?';

export interface ServerLog extends KeptLog {
  /** The key that signs the next record. */
  readonly keyId: string;
}

type Pages = Pick<AuditSource, 'page'>;

/** A record was archived during the read. It must not be taken for one that the restore lost. */
class ArchivedMeanwhile extends ApiError {
  constructor() {
    super('the server is archiving its audit log: try again');
  }
}

/** Runs `read` again if the server archives a record that it needs. */
export async function withServerLog<Result>(
  source: Pages,
  read: (log: ServerLog) => Promise<Result>,
): Promise<Result> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await read(await openServerLog(source));
    } catch (error) {
      if (!(error instanceof ArchivedMeanwhile) || attempt === ATTEMPTS_MAX) throw error;
    }
  }
}

async function openServerLog(source: Pages): Promise<ServerLog> {
  // This page is the next to be archived, so it is read only once.
  const { items: firstPage } = await source.page({ after: -1, filter: {} });
  const [first] = firstPage;
  if (first === undefined) throw new ApiError(EMPTY);
  let last = await lastRecord(source);
  let head = keptRecord(last);
  const oldest = { seq: Number(first['seq']) - 1, hash: textAt(first, 'prev_hash'), time: '' };
  const at = async (seq: number): Promise<KeptRecord | undefined> => {
    if (seq <= oldest.seq || seq > head.seq) return seq === oldest.seq ? oldest : undefined;
    const record =
      firstPage[seq - oldest.seq - 1] ??
      (await source.page({ tail: 1, before: seq + 1, filter: {} })).items[0];
    if (record?.['seq'] !== seq) throw new ArchivedMeanwhile();
    return keptRecord(record);
  };
  const eventsAfter = async (seq: number): Promise<Fields[]> => {
    const events = firstPage.slice(seq - oldest.seq).filter(isNeeded);
    for (let after = Math.max(seq, oldest.seq + firstPage.length); after < head.seq;) {
      const { items } = await source.page({ after, filter: {} });
      if (items[0]?.['seq'] !== after + 1) throw new ArchivedMeanwhile();
      events.push(...items.filter(isNeeded));
      after += items.length;
    }
    return events;
  };
  const keys = await publicKeys(source, first);
  return {
    isServing: true,
    get head() {
      return head;
    },
    get keyId() {
      return keyIdAfter(last);
    },
    oldest,
    keys,
    async catchUp() {
      last = await lastRecord(source);
      head = keptRecord(last);
    },
    at,
    eventsAfter,
  };
}

function isNeeded(record: Fields): boolean {
  return isRelevant(record) || enteredEpoch(record) !== '';
}

async function lastRecord(source: Pages): Promise<Fields> {
  const [last] = (await source.page({ tail: 1, filter: {} })).items;
  if (last === undefined) throw new ApiError(EMPTY);
  return last;
}

/**
 * Lists the keys that have signed the log. Empty if the first record, which has the first key, is
 * archived. Lost records can be signed by that key, so a partial list would reject them, whereas an
 * empty one turns the check of signatures off.
 */
async function publicKeys(source: Pages, first: Fields): Promise<Map<string, string>> {
  const keys = new Map<string, string>();
  if (first['kind'] !== KIND_GENESIS) return keys;
  keys.set(keyIdAfter(first), textAt(first, 'data.public_key'));
  for (let after: number | undefined = -1; after !== undefined;) {
    const page = await source.page({ after, filter: { kind: KIND_KEY_ROTATED } });
    for (const one of page.items) keys.set(keyIdAfter(one), textAt(one, 'data.next_public_key'));
    after = page.next;
  }
  return keys;
}

export function keptRecord(fields: Fields): KeptRecord {
  return { seq: Number(fields['seq']), hash: textAt(fields, 'hash'), time: timeOf({ fields }) };
}
