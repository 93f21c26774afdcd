/** Holds reports for the server in memory, and sends them in order until they are settled. */
import {
  type CallResult,
  mayBlameToken,
  type ServerResult,
} from '#client/transport/server-calls.js';
import type { Clock, Timer } from '#runtime/time/clock.js';

/** The reports of one request, which has at least one. */
export type Batch<Report> = readonly [Report, ...Report[]];

export interface ReportSender<Report, Response> {
  /** The most reports in one request. */
  readonly batchMax: number;
  /** The pause after an outage, or a rejection that the gateway's token may have caused. */
  readonly retryMs: number;
  send(batch: Batch<Report>, signal: AbortSignal): Promise<CallResult<Response>>;
  /** Called when the server has accepted or rejected a batch, which is then not sent again. */
  settled(batch: Batch<Report>, result: ServerResult<Response>): void;
}

/** The queue has no limit. Its owner knows which reports to drop, and checks `waiting` first. */
export class ReportQueue<Report, Response> {
  /** The number of requests that had to be repeated. */
  retries = 0;
  private readonly reports: Report[] = [];
  private readonly closing = new AbortController();
  private sending: Promise<void> | undefined;
  private retry: Timer | undefined;

  constructor(
    private readonly sender: ReportSender<Report, Response>,
    private readonly clock: Clock,
  ) {}

  /** The reports that are not settled, including those that are being sent. */
  get waiting(): readonly Report[] {
    return this.reports;
  }

  /** Aborts when `close` ends. */
  get closed(): AbortSignal {
    return this.closing.signal;
  }

  add(reports: readonly Report[]): void {
    for (const report of reports) this.reports.push(report);
    if (this.retry === undefined) this.start();
  }

  /** Gives the waiting reports one more attempt. */
  async close(withinMs: number): Promise<void> {
    const deadline = this.clock.schedule(() => this.closing.abort(), withinMs);
    this.start();
    await this.sending;
    deadline.cancel();
    this.retry?.cancel();
    this.closing.abort();
  }

  private start(): void {
    this.retry?.cancel();
    this.retry = undefined;
    if (this.closed.aborted || this.reports.length === 0) return;
    this.sending ??= this.sendAll();
  }

  private async sendAll(): Promise<void> {
    const { reports, sender } = this;
    for (let first = reports[0]; first !== undefined; first = reports[0]) {
      const batch: Batch<Report> = [first, ...reports.slice(1, sender.batchMax)];
      const result = await sender.send(batch, this.closed);
      if (result.isAway || mayBlameToken(result.status)) {
        this.retries += 1;
        this.retry = this.clock.schedule(() => this.start(), sender.retryMs);
        break;
      }
      reports.splice(0, batch.length);
      sender.settled(batch, result);
    }
    this.sending = undefined;
  }
}
