/**
 * Units of work on the storage thread: each waits for its locks, is held while a client decides,
 * and then writes. States: waiting → held → writing → gone. A timeout or a client disconnect ends
 * one that is waiting or held, but not one that is writing.
 */
import type { Clock, Timer } from '#runtime/time/clock.js';
import { documentName } from '../../store.js';
import { StoreError } from '../../store-error.js';
import type { LockRequestBody } from '../protocol.js';
import type { GroupCommit } from './group-commit.js';
import {
  documentLock,
  type LockRequest,
  type LockTable,
  streamLock,
  valueLock,
} from './lock-table.js';

/** How long a unit of work waits for its locks, like `lock_timeout` in PostgreSQL. */
export const LOCK_WAIT_MAX_MS = 3_000;
/** How long a client may hold locks without writing, like PostgreSQL's idle transaction timeout. */
export const IDLE_HOLDER_MAX_MS = 2_000;

/** The limit over all clients. Each has only a few open, so reaching it indicates a bug. */
const OPEN_MAX = 10_000;

export interface HeldUnitOfWork {
  readonly id: number;
  /** The client's session. */
  readonly owner: object;
  readonly body: LockRequestBody;
  readonly lock: LockRequest;
  state: 'waiting' | 'held' | 'writing' | 'gone';
  timer: Timer;
}

/** Enforces timeouts, so that a stalled client cannot block the others. */
export class UnitOfWorkTable {
  private readonly works = new Map<number, HeldUnitOfWork>();
  private newestId = 0;

  constructor(
    private readonly locks: LockTable,
    private readonly clock: Clock,
    /** Retries its queued writes when locks are released. */
    private readonly commit: Pick<GroupCommit, 'schedule'>,
  ) {}

  /** Calls one of the callbacks, now or later. If `onGranted` throws, the locks are released. */
  begin(
    owner: object,
    body: LockRequestBody,
    onGranted: (work: HeldUnitOfWork) => void,
    onFailed: (error: unknown) => void,
  ): void {
    if (this.works.size >= OPEN_MAX) {
      onFailed(new StoreError('store_unavailable', 'Too many transactions are queued.'));
      return;
    }
    this.newestId += 1;
    const work: HeldUnitOfWork = {
      id: this.newestId,
      owner,
      body,
      lock: { names: lockNames(body), onGranted: () => this.granted(work, onGranted, onFailed) },
      state: 'waiting',
      timer: this.clock.schedule(() => {
        this.end(work);
        onFailed(
          new StoreError('store_unavailable', 'Timed out waiting for a lock.', {
            retryAfterSeconds: 1,
          }),
        );
      }, LOCK_WAIT_MAX_MS),
    };
    this.works.set(work.id, work);
    this.locks.request(work.lock);
  }

  /** Moves a held unit of work to `writing`. Returns undefined if it has timed out. */
  write(owner: object, id: number): HeldUnitOfWork | undefined {
    const work = this.works.get(id);
    if (work === undefined || work.owner !== owner || work.state !== 'held') return undefined;
    work.timer.cancel();
    work.state = 'writing';
    return work;
  }

  abort(owner: object, id: number): void {
    const work = this.works.get(id);
    if (work !== undefined && work.owner === owner && work.state === 'held') this.end(work);
  }

  end(work: HeldUnitOfWork): void {
    work.timer.cancel();
    work.state = 'gone';
    this.works.delete(work.id);
    this.locks.release(work.lock);
    this.commit.schedule();
  }

  /** Ends a disconnected client's units of work, except those that are already writing. */
  endAllOf(owner: object): void {
    for (const work of [...this.works.values()]) {
      if (work.owner === owner && work.state !== 'writing') this.end(work);
    }
  }

  private granted(
    work: HeldUnitOfWork,
    onGranted: (work: HeldUnitOfWork) => void,
    onFailed: (error: unknown) => void,
  ): void {
    work.timer.cancel();
    work.state = 'held';
    work.timer = this.clock.schedule(() => this.end(work), IDLE_HOLDER_MAX_MS);
    try {
      onGranted(work);
    } catch (error) {
      this.end(work);
      onFailed(error);
    }
  }
}

function lockNames(body: LockRequestBody): string[] {
  return [
    ...new Set([
      ...body.streams.map(streamLock),
      ...body.kv.map(valueLock),
      ...body.documents.map((key) => documentLock(documentName(key))),
    ]),
  ];
}
