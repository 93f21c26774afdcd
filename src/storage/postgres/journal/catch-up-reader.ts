/**
 * The dedicated connection for catch-up reads, which writers waiting on a lock can never occupy. A
 * failure rejects pending reads immediately, and the next read reconnects.
 */

import type pg from 'pg';
import type { Random } from '../../../runtime/random.js';
import { backoffMs } from '../../../runtime/time/backoff.js';
import type { Clock } from '../../../runtime/time/clock.js';
import { CATCH_UP_PAGE_MAX, type DocumentKey, type Position } from '../../store.js';
import { StoreError } from '../../store-error.js';
import { type CurrentServer, serverMovedError } from '../connection/current-server.js';
import { storeClosedError } from '../connection/pool.js';
import type { QueryTimeout } from '../connection/query-timeout.js';
import { toStoreError } from '../database-error.js';
import { type CatchUpQuery, type CatchUpWithFormat, catchUpQuery } from './journal.js';
import { openReaderConnection, type ReaderConnection } from './reader-connection.js';

/** An answer later than this is of no use: the caller's knowledge would be stale. */
export const CATCH_UP_MAX_MS = 2_000;
/** After a failed attempt to connect, catch-ups fail at once for this long, then twice as long. */
const BACK_OFF_MIN_MS = 50;
/** A server that came back is noticed within a second. */
const BACK_OFF_MAX_MS = 1_000;

/** What the reader shares with its store. The configuration is the pool's, without settings. */
export interface ReaderOptions {
  readonly config: pg.ClientConfig;
  readonly pooled: boolean;
  readonly clock: Clock;
  readonly random: Random;
  readonly watch: QueryTimeout;
  readonly current: CurrentServer;
}

/** Catches up on a connection that nothing else uses. It connects when first asked. */
export class CatchUpReader {
  private readonly options: ReaderOptions;
  /** A position that did not move is asked for with the same bytes. */
  private readonly questions = new WeakMap<Position, CatchUpQuery>();
  private line: ReaderConnection | undefined;
  private opening: Promise<ReaderConnection> | undefined;
  private closed = false;
  private failures = 0;
  private retryAtMs = 0;
  errors = 0;

  constructor(options: ReaderOptions) {
    this.options = options;
  }

  get open(): number {
    return this.line?.isGood === true ? 1 : 0;
  }

  async catchUp(
    position: Position,
    documents?: readonly DocumentKey[],
  ): Promise<CatchUpWithFormat> {
    try {
      const line = this.usable() ?? (await this.connect());
      return await this.ask(line, position, documents);
    } catch (error) {
      throw this.failed(error);
    }
  }

  close(): void {
    this.closed = true;
    this.line?.end();
  }

  private usable(): ReaderConnection | undefined {
    if (this.closed) throw storeClosedError();
    if (this.line?.isGood === true) return this.line;
    this.line?.destroy();
    return undefined;
  }

  private async ask(
    line: ReaderConnection,
    position: Position,
    documents: readonly DocumentKey[] | undefined,
  ): Promise<CatchUpWithFormat> {
    const { watch } = this.options;
    const entry = watch.begin(CATCH_UP_MAX_MS, () => line.destroy());
    try {
      const caught = await line.ask(this.question(position), documents);
      if (line.isGood) return caught;
      throw serverMovedError();
    } finally {
      watch.end(entry);
    }
  }

  private question(position: Position): CatchUpQuery {
    let known = this.questions.get(position);
    if (known === undefined) {
      known = catchUpQuery(position, CATCH_UP_PAGE_MAX);
      this.questions.set(position, known);
    }
    return known;
  }

  private connect(): Promise<ReaderConnection> {
    const { clock, config, pooled, random, current } = this.options;
    if (this.opening !== undefined) return this.opening;
    if (clock.monotonicMs() < this.retryAtMs) {
      throw new StoreError(
        'store_unavailable',
        'The database was unreachable on the last attempt.',
      );
    }
    const opening = openReaderConnection(config, pooled, current).then(
      (line) => {
        this.line = line;
        this.opening = undefined;
        this.failures = 0;
        if (this.closed) line.destroy();
        return line;
      },
      (error: unknown) => {
        this.opening = undefined;
        this.failures += 1;
        const bounds = { backoffMinMs: 2 * BACK_OFF_MIN_MS, backoffMaxMs: BACK_OFF_MAX_MS };
        this.retryAtMs = clock.monotonicMs() + backoffMs(this.failures, bounds, random);
        throw toStoreError(error);
      },
    );
    this.opening = opening;
    return opening;
  }

  private failed(error: unknown): unknown {
    const counts = error instanceof StoreError && error.code === 'store_unavailable';
    if (counts && !this.closed) this.errors += 1;
    return error;
  }
}
