/**
 * Rate-limits repeated log lines, so that a persistent failure cannot flood the log or its disk.
 */
import type { Clock } from '../time/clock.js';
import type { LogFields } from './log.js';

type Write = (fields: LogFields, message: string) => void;

const WINDOW_MS = 60_000;
/**
 * Limits per window: for lines with the same string fields, apart from request and trace IDs, and
 * for all lines with the same message.
 */
const IDENTICAL_MAX = 5;
const SAME_MESSAGE_MAX = 50;
const VARYING_FIELDS = new Set(['requestId', 'traceId']);

interface Window {
  written: number;
  readonly identical: Map<string, number>;
  suppressed: number;
  lastSuppressed: LogFields;
}

/** Wraps one level of a log. At the end of a window, one line reports what was suppressed. */
export class RepeatLimit {
  /**
   * The current window of each message. A program has a fixed number of messages, which bounds this
   * map.
   */
  private readonly windows = new Map<string, Window>();

  constructor(
    private readonly clock: Clock,
    private readonly output: Write,
  ) {}

  write(fields: LogFields, message: string): void {
    const window = this.windows.get(message) ?? this.open(message);
    if (allows(window, fields)) {
      this.output(fields, message);
      return;
    }
    window.suppressed += 1;
    window.lastSuppressed = fields;
  }

  /** Reports all suppressed lines now, as before an exit. */
  flush(): void {
    for (const message of this.windows.keys()) this.close(message);
  }

  private open(message: string): Window {
    const window = { written: 0, identical: new Map(), suppressed: 0, lastSuppressed: {} };
    this.windows.set(message, window);
    this.clock.schedule(() => this.close(message), WINDOW_MS);
    return window;
  }

  private close(message: string): void {
    const { suppressed = 0, lastSuppressed } = this.windows.get(message) ?? {};
    this.windows.delete(message);
    if (suppressed > 0) this.output({ ...lastSuppressed, suppressed }, message);
  }
}

function allows(window: Window, fields: LogFields): boolean {
  if (window.written >= SAME_MESSAGE_MAX) return false;
  const key = Object.entries(fields)
    .filter(([name, value]) => typeof value === 'string' && !VARYING_FIELDS.has(name))
    .join('\n');
  const count = window.identical.get(key) ?? 0;
  if (count >= IDENTICAL_MAX) return false;
  window.identical.set(key, count + 1);
  window.written += 1;
  return true;
}
