/** The audit log of a running server, as the log that a restore has kept. */
import { type Fields, serverSource } from '../../../actors/audit/chain/source.js';
import { KIND_GENESIS, KIND_KEY_ROTATED } from '../../../audit-format/format.js';
import { type Api, ApiError } from '../../../command-line/api.js';
import type { KeptLog, KeptRecord } from './branches.js';
import { isRelevant, keyIdAfter, textAt } from './changes.js';
import { timeOf } from './runs.js';

export interface ServerLog extends KeptLog {
  /** The key that signs the next record. */
  readonly keyId: string;
}

export async function openServerLog(api: Api): Promise<ServerLog> {
  const source = serverSource(api);
  const recordsAfter = async (seq: number, filter: { kind?: string }): Promise<Fields[]> => {
    const records: Fields[] = [];
    for (let after: number | undefined = seq; after !== undefined; ) {
      const page = await source.page({ after, filter });
      records.push(...page.items.filter(isRelevant));
      after = page.next;
    }
    return records;
  };
  const [first] = (await source.page({ after: -1, filter: {} })).items;
  const [last] = (await source.page({ tail: 1, filter: {} })).items;
  if (first === undefined || last === undefined) {
    throw new ApiError('the server’s audit log is empty: is this the restored data?');
  }
  const keys = new Map<string, string>();
  if (first['kind'] === KIND_GENESIS) keys.set(keyIdAfter(first), textAt(first, 'data.public_key'));
  for (const rotation of await recordsAfter(-1, { kind: KIND_KEY_ROTATED })) {
    keys.set(keyIdAfter(rotation), textAt(rotation, 'data.next_public_key'));
  }
  // Lost records can be signed by the key before a rotation, which only record 0 shows.
  if (!keys.has(textAt(first, 'key_id'))) keys.clear();
  const oldest = { seq: Number(first['seq']) - 1, hash: textAt(first, 'prev_hash'), time: '' };
  const at = async (seq: number): Promise<KeptRecord | undefined> => {
    if (seq <= oldest.seq) return seq === oldest.seq ? oldest : undefined;
    const [record] = (await source.page({ tail: 1, before: seq + 1, filter: {} })).items;
    return record?.['seq'] === seq ? keptRecord(record) : undefined;
  };
  return {
    isServing: true,
    head: keptRecord(last),
    oldest,
    keys,
    keyId: keyIdAfter(last),
    at,
    eventsAfter: (seq) => recordsAfter(seq, {}),
  };
}

export function keptRecord(fields: Fields): KeptRecord {
  return { seq: Number(fields['seq']), hash: textAt(fields, 'hash'), time: timeOf({ fields }) };
}
