/**
 * Links and signs the next batch while the current one commits, so that the database and this
 * process work in parallel. The prelinked batch is used only if, under the lock, the head and
 * events exactly match its inputs. It is only an early linker result, and any intervening change
 * discards it.
 */
import type { ChainedRecord, ChainLinker, ChainTail, QueuedEvent } from '../../evidence-store.js';

interface Ahead {
  readonly tail: ChainTail;
  readonly events: readonly QueuedEvent[];
  /** Undefined if linking failed. The error is reported when the batch is linked under the lock. */
  readonly records: Promise<readonly ChainedRecord[] | undefined>;
}

export class PrelinkedBatch {
  private ahead: Ahead | undefined;

  constructor(private readonly linker: ChainLinker) {}

  /** Call under the lock. Throws the linker's errors. */
  async link(tail: ChainTail, events: readonly QueuedEvent[]): Promise<readonly ChainedRecord[]> {
    const ahead = this.ahead;
    this.ahead = undefined;
    const ready = matches(ahead, tail, events) ? await ahead?.records : undefined;
    return ready ?? this.linker.link(tail, events);
  }

  /** Call once the previous batch's commit has been sent. */
  begin(tail: ChainTail, events: readonly QueuedEvent[]): void {
    const link = async (): Promise<readonly ChainedRecord[]> => this.linker.link(tail, events);
    this.ahead = { tail, events, records: link().catch(() => undefined) };
  }
}

function matches(
  ahead: Ahead | undefined,
  tail: ChainTail,
  events: readonly QueuedEvent[],
): boolean {
  return (
    ahead?.events.length === events.length &&
    isSame(ahead.tail, tail) &&
    ahead.events.every((event, at) => isSame(event, events[at]))
  );
}

function isSame<T extends object>(one: T, other: T | undefined): boolean {
  return (Object.keys(one) as (keyof T)[]).every((name) => one[name] === other?.[name]);
}
