/**
 * Loads the initial state of streams with catch-up reads from the beginning, in large pages that
 * each have their own snapshot. Within a stream, IDs become visible in order and a replacement
 * record has a higher ID, so the state after the last page is consistent at one position. This
 * avoids a long transaction, which would block vacuum and exceed a pooler's limits.
 */
import type { Position, StoredRecord } from '../../store.js';
import { type Connections, STATEMENT_MAX_MS } from '../connection/pool.js';
import { runStandalone } from '../connection/transaction.js';
import {
  CATCH_UP_FAR,
  catchUpParameters,
  catchUpQuery,
  initialPosition,
  parseCatchUp,
} from './journal.js';

/**
 * About 1 MB of bodies, so that pages are garbage collected in the young generation. Two are in
 * memory at a time.
 */
const REPLAY_PAGE_MAX = 4_000;

/** An exception from `onRecords` ends the replay and is rethrown. */
export function replay(
  connections: Connections,
  streams: readonly string[],
  onRecords: (records: readonly StoredRecord[]) => void,
): Promise<Position> {
  return connections.use(async (session) => {
    const readPage = (position: Position) => {
      const query = catchUpQuery(position, REPLAY_PAGE_MAX);
      const answer = runStandalone(
        session,
        CATCH_UP_FAR,
        catchUpParameters(query),
        STATEMENT_MAX_MS,
      );
      return answer.then((rows) => parseCatchUp(query, rows));
    };
    let page = await readPage(initialPosition(streams));
    while (page.more) {
      // The server reads the next page while this one is applied.
      const next = readPage(page.position);
      next.catch(() => undefined);
      onRecords(page.records);
      page = await next;
    }
    if (page.records.length > 0) onRecords(page.records);
    return page.position;
  });
}
