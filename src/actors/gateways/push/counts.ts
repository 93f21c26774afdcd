/**
 * Counts the kill list's WebSocket connections and frames on one HTTP thread. The counts cross
 * threads as plain data, `PushSnapshot`, and `metrics.ts` publishes them.
 */

/** Current gauges, and counters since the thread started. */
export interface PushSnapshot {
  readonly streams: number;
  readonly gateways: number;
  /** Gateways with a connection that has not acknowledged this thread's version. */
  readonly gatewaysBehind: number;
  readonly version: number;
  /** Time since the list was last confirmed current, on the monotonic clock. */
  readonly silentMs: number;
  readonly opened: number;
  /** Opened connections whose client already had a version. */
  readonly resumed: number;
  readonly framesSent: number;
  readonly bytesSent: number;
  readonly framesReceived: number;
  /** By close code. `silent` counts unresponsive peers. */
  readonly closed: Readonly<Record<string, number>>;
}

export class PushMetrics {
  received = 0;
  private openedCount = 0;
  private resumedCount = 0;
  private frames = 0;
  private bytes = 0;
  private readonly closes: Record<string, number> = {};

  opened(resumes: boolean): void {
    this.openedCount += 1;
    if (resumes) this.resumedCount += 1;
  }

  sent(bytes: number): void {
    this.frames += 1;
    this.bytes += bytes;
  }

  closed(reason: string): void {
    this.closes[reason] = (this.closes[reason] ?? 0) + 1;
  }

  snapshot(
    now: Pick<PushSnapshot, 'streams' | 'gateways' | 'gatewaysBehind' | 'version' | 'silentMs'>,
  ): PushSnapshot {
    return {
      ...now,
      opened: this.openedCount,
      resumed: this.resumedCount,
      framesSent: this.frames,
      bytesSent: this.bytes,
      framesReceived: this.received,
      closed: { ...this.closes },
    };
  }
}
