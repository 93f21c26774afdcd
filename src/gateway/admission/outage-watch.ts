/** Probes the servers after a failed request. While probes fail, calls skip the server. */
import { ServerTransport } from '../../client/transport/server-transport.js';
import type { Log } from '../../runtime/log/log.js';
import type { Clock, Timer } from '../../runtime/time/clock.js';

const PROBE = { method: 'GET', path: '/readyz', headers: {}, withinMs: 3_000 };
const PROBE_PERIOD_MS = 1_000;

export class OutageWatch {
  /** False from a failed probe until one succeeds. */
  isUp = true;
  private readonly transport: ServerTransport;
  private readonly closing = new AbortController();
  private isProbing = false;
  private timer: Timer | undefined;

  constructor(
    url: readonly string[],
    private readonly clock: Clock,
    private readonly log: Log,
  ) {
    this.transport = new ServerTransport({ url }, clock);
  }

  suspect(): void {
    if (this.isProbing) return;
    this.isProbing = true;
    void this.probe();
  }

  close(): void {
    this.closing.abort();
    this.timer?.cancel();
  }

  private async probe(): Promise<void> {
    const isUp = await this.isAnyReady();
    if (this.closing.signal.aborted) return;
    if (isUp && !this.isUp) this.log.info({}, 'The control plane is available again.');
    if (!isUp && this.isUp) this.log.warn({}, 'The control plane is unavailable.');
    this.isUp = isUp;
    this.isProbing = !isUp;
    if (!isUp) this.timer = this.clock.schedule(() => void this.probe(), PROBE_PERIOD_MS);
  }

  private async isAnyReady(): Promise<boolean> {
    const probe = { ...PROBE, signal: this.closing.signal };
    for (let left = this.transport.addresses; left > 0; left -= 1) {
      const { isAway } = await this.transport.send(probe, ({ status }) => ({
        isAway: status !== 200,
      }));
      if (!isAway) return true;
    }
    return false;
  }
}
