/** A run's event log. Its hash shows whether two runs were identical. */
import { createHash } from 'node:crypto';
import type { Clock } from '#runtime/time/clock.js';

/** Needs no size limit, because a run is bounded. */
export class Trace {
  readonly lines: string[] = [];

  constructor(private readonly clock: Clock) {}

  note(text: string): void {
    this.lines.push(`${this.clock.monotonicMs().toFixed(3)} ${text}`);
  }

  hash(): string {
    return createHash('sha256').update(this.lines.join('\n')).digest('hex');
  }
}
