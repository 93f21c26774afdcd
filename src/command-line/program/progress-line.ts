import { systemClock } from '#runtime/time/clock.js';
import type { Console } from './console.js';

const PROGRESS_INTERVAL_MS = 250;

/** A progress line that overwrites itself. Create it only if standard error is a terminal. */
export class ProgressLine {
  private shownAtMs = -Infinity;

  /** `prefix` names the current step, if there are several. */
  constructor(
    private readonly console: Pick<Console, 'err'>,
    private readonly prefix = '',
  ) {}

  /** Updates the line, at most four times a second. `done` is a fraction from 0 to 1. */
  show({ records, done }: { readonly records: number; readonly done: number }): void {
    const nowMs = systemClock.monotonicMs();
    if (nowMs - this.shownAtMs < PROGRESS_INTERVAL_MS) return;
    this.shownAtMs = nowMs;
    const percent = Math.min(100, Math.floor(100 * done));
    this.console.err(`\r${this.prefix}${numberText(records)} records, ${percent} %`);
  }

  clear(): void {
    if (this.shownAtMs !== -Infinity) this.console.err('\r\u001B[K');
  }
}

export function numberText(number: number): string {
  return number.toLocaleString('en-US');
}
