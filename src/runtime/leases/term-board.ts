/**
 * The deadlines of all leadership terms of a process, in shared memory. Code checks here
 * immediately before acting as leader, so a process that was suspended past its lease does nothing
 * more in any thread, even before it is notified that the term ended.
 */
import type { Clock } from '../time/clock.js';
import type { Fence, Term } from './lease.js';

/** The board's memory and layout, which each thread receives at startup. */
export interface TermBoardData {
  /** Lease names, in slot order. */
  readonly leases: readonly string[];
  /**
   * Two 64-bit integers per lease: the deadline in µs on the monotonic clock, and the fencing
   * token.
   */
  readonly memory: SharedArrayBuffer;
}

const BYTES_PER_SLOT = 16;
const US_PER_MS = 1_000;

export function termBoardData(leases: readonly string[]): TermBoardData {
  return { leases, memory: new SharedArrayBuffer(Math.max(1, leases.length) * BYTES_PER_SLOT) };
}

/** One thread's access to the board. Only the elector's thread writes. */
export class TermBoard {
  private readonly words: BigInt64Array;
  private readonly slots: ReadonlyMap<string, number>;

  constructor(
    data: TermBoardData,
    private readonly clock: Clock,
  ) {
    this.words = new BigInt64Array(data.memory);
    this.slots = new Map(data.leases.map((lease, index) => [lease, index * 2]));
  }

  /** Records a new term, or extends the deadline of the current one. */
  write(term: Term): void {
    const slot = this.slot(term.lease);
    if (Atomics.load(this.words, slot + 1) !== BigInt(term.token)) {
      // In this order, no reader sees an earlier term's token with a later term's deadline.
      Atomics.store(this.words, slot, 0n);
      Atomics.store(this.words, slot + 1, BigInt(term.token));
    }
    Atomics.store(this.words, slot, BigInt(Math.floor(term.trustedUntilMs * US_PER_MS)));
  }

  clear(lease: string): void {
    Atomics.store(this.words, this.slot(lease), 0n);
  }

  /** Whether the holder may act under the term right now. */
  isTrusted({ lease, token }: Fence): boolean {
    const slot = this.slot(lease);
    // Load the deadline first: see `write`.
    const deadlineUs = Atomics.load(this.words, slot);
    if (Atomics.load(this.words, slot + 1) !== BigInt(token)) return false;
    return BigInt(Math.ceil(this.clock.monotonicMs() * US_PER_MS)) < deadlineUs;
  }

  private slot(lease: string): number {
    const slot = this.slots.get(lease);
    if (slot === undefined) throw new RangeError(`Unknown lease ${lease}.`);
    return slot;
  }
}
