/** Reads and caches the gateway token. The function that supplies it may throw, hang or be slow. */
import type { Clock } from '../../runtime/time/clock.js';

/** The time limit of a read, after which its caller can try again. */
const READ_MAX_MS = 10_000;
/** A read that is younger than this is shared instead of starting another. */
const SHARED_MS = 1_000;

export class GatewayToken {
  last: string | undefined;
  private readonly waiting = new Set<(result: string | Error) => void>();
  private startedAtMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly source: () => string | Promise<string>,
    private readonly clock: Clock,
  ) {}

  /**
   * Reads the token. The first source call to finish resolves all readers, so a slow source works.
   */
  read(): Promise<string> {
    const { clock, waiting } = this;
    const nowMs = clock.monotonicMs();
    const isShared = waiting.size > 0 && nowMs - this.startedAtMs < SHARED_MS;
    return new Promise((resolve, reject) => {
      const end = (result: string | Error): void => {
        waiting.delete(end);
        timer.cancel();
        if (typeof result === 'string') resolve(result);
        else reject(result);
      };
      const timer = clock.schedule(
        () => end(new Error('reading the token timed out')),
        READ_MAX_MS,
      );
      waiting.add(end);
      if (isShared) return;
      this.startedAtMs = nowMs;
      void this.callSource();
    });
  }

  /** Reads the token again, and returns whether it has changed; false if the read fails. */
  async differsFrom(rejected: string | undefined): Promise<boolean> {
    return (await this.read().catch(() => rejected)) !== rejected;
  }

  private async callSource(): Promise<void> {
    let result: string | Error;
    try {
      result = sendable(await this.source());
      this.last = result;
    } catch (error) {
      result = error instanceof Error ? error : new Error('the token cannot be read');
    }
    for (const end of this.waiting) end(result);
  }
}

/** Throws for a token that cannot be sent: no server would reject it, so it would stay cached. */
function sendable(token: string): string {
  if (/[^\t -~\x80-\xff]/.test(token)) throw new TypeError('the token is not a valid header value');
  return token;
}
