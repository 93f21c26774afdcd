/**
 * Logs the start of a persistent failure and the recovery. Repeats are logged only at debug level,
 * so that they do not fill the log.
 */
import type { Clock } from '../time/clock.js';
import type { Log, LogFields } from './log.js';

export class FaultSeries {
  private failures = 0;
  private sinceMs = 0;

  constructor(
    private readonly log: Log,
    private readonly clock: Clock,
    /** Fields added to every line, to identify the operation. */
    private readonly context: LogFields = {},
  ) {}

  failed(fields: LogFields, message: string): void {
    this.failures += 1;
    const own = { ...this.context, ...fields };
    if (this.failures > 1) {
      this.log.debug(own, message);
      return;
    }
    this.sinceMs = this.clock.monotonicMs();
    this.log.warn(own, message);
  }

  succeeded(): void {
    if (this.failures === 0) return;
    const forMs = Math.round(this.clock.monotonicMs() - this.sinceMs);
    this.log.info(
      { ...this.context, failures: this.failures, forMs },
      'Recovered from an earlier failure.',
    );
    this.failures = 0;
  }
}
