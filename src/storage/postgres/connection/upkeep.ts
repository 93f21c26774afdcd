/**
 * Applies the rules of `connection-state.ts` to a thread's connections, also without traffic. A
 * reader and a writer stay open, because none could be opened once the password has changed.
 */
import type { Clock, Timer } from '#runtime/time/clock.js';
import type { CurrentServer } from './current-server.js';

/** As often as the probe pings. */
const PERIOD_MS = 500;

/** A source of connections, of which the thread needs at least one. */
interface ConnectionSource {
  readonly open: number;
  ensureOpen(): Promise<void>;
  closeIfObsolete(): void;
  closeUnused?(idleMaxMs: number): void;
}

/** Runs until `stop`. */
export class ConnectionUpkeep {
  private readonly opening = new Set<ConnectionSource>();
  private readonly failed = new Set<ConnectionSource>();
  private timer: Timer;

  constructor(
    private readonly sources: readonly ConnectionSource[],
    private readonly current: CurrentServer,
    private readonly clock: Clock,
  ) {
    this.timer = clock.schedule(() => this.run(), PERIOD_MS);
  }

  /** The needed connections that cannot be opened. The probe itself reports a general outage. */
  get missing(): number {
    const { isWritable, isIrreplaceable } = this.current.rules;
    if (!isWritable) return 0;
    const blocked = isIrreplaceable ? this.sources : [...this.failed];
    return blocked.filter(({ open }) => open === 0).length;
  }

  stop(): void {
    this.timer.cancel();
  }

  private run(): void {
    this.timer = this.clock.schedule(() => this.run(), PERIOD_MS);
    const { isWritable, idleMaxMs } = this.current.rules;
    for (const source of this.sources) {
      source.closeIfObsolete();
      source.closeUnused?.(idleMaxMs);
      if (isWritable && !this.opening.has(source)) void this.open(source);
    }
  }

  private async open(source: ConnectionSource): Promise<void> {
    this.opening.add(source);
    await source.ensureOpen().then(
      () => this.failed.delete(source),
      () => this.failed.add(source),
    );
    this.opening.delete(source);
  }
}
