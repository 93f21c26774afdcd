/** Streams the audit log as JSON Lines for exports. Paging keeps memory use bounded. */
import type { ChainedRecord } from '#storage/evidence-store.js';
import type { ReadRecords } from '../contract.js';

/** The page size keeps round trips few, and a page of maximum-size records within 17 MB. */
export const PAGE_RECORDS = 64;

/** Yields from the oldest available record through `lastSeq`. */
export async function* chainLines(
  read: (page: ReadRecords) => Promise<readonly ChainedRecord[]>,
  lastSeq: number,
): AsyncGenerator<Buffer> {
  // The next page is read while one is sent. A consumer that stops early never awaits it.
  const prefetch = (afterSeq: number): Promise<readonly ChainedRecord[]> => {
    const records = read({ afterSeq, limit: PAGE_RECORDS });
    records.catch(() => undefined);
    return records;
  };
  let next = prefetch(-1);
  for (;;) {
    const records = await next;
    const last = records.at(-1);
    const isEnd = last === undefined || last.seq >= lastSeq;
    if (!isEnd) next = prefetch(last.seq);
    const lines = records.filter(({ seq }) => seq <= lastSeq).map(({ text }) => text);
    if (lines.length > 0) yield Buffer.from(`${lines.join('\n')}\n`, 'utf8');
    if (isEnd) return;
  }
}
