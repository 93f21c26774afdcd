/**
 * Follows the server's key for the fingerprints of secrets, and its list of harmless values. Both
 * stay in use during an outage, so placeholders do not change then.
 */
import { operation } from '#client/api/operations.js';
import type { ServerCalls } from '#client/transport/server-calls.js';
import { type Clock, repeat, type Timer } from '#runtime/time/clock.js';
import { digestOf, fingerprintOf } from '#secrets/fingerprints.js';

/** How often the list is read, and so how soon a mark or its removal takes effect. */
const POLL_MS = 3_000;
const CALL_MS_MAX = 2_000;
/** Two different secrets share an ID of this length with a chance of one in four billion. */
const ID_LENGTH = 8;

export class Fingerprints {
  private synced: { readonly key: string; readonly version: string } | undefined;
  private harmless: ReadonlySet<string> = new Set();
  private polling: Promise<void> | undefined;
  private isAwaited = true;
  private lacksRoute = false;
  private readonly closing = new AbortController();
  private readonly timer: Timer;

  /** `onChange` is called when the harmless values have changed. */
  constructor(
    private readonly calls: ServerCalls,
    clock: Clock,
    private readonly onChange: () => void,
  ) {
    this.timer = repeat(clock, POLL_MS, () => void this.poll());
  }

  /** Whether IDs would change in a moment, because a server has the key but has not sent it yet. */
  get isKeyPending(): boolean {
    return this.synced === undefined && !this.lacksRoute;
  }

  /**
   * Makes the gateway's first calls wait for the key. Returns undefined after one attempt, so that
   * a server without the route delays no further call.
   */
  firstSync(): Promise<void> | undefined {
    if (this.synced !== undefined || !this.isAwaited) return undefined;
    return this.poll().then(() => {
      this.isAwaited = false;
    });
  }

  /**
   * Returns the ID in a secret's placeholder. It is one keyed hash rather than a fingerprint, which
   * takes several times as long. Its owner is a part, so no other user can test a guess against it.
   */
  idOf(owner: string, secret: string): string {
    // Until a server provides the key, the gateway's token is a secret that its processes share.
    const key = this.synced?.key ?? `fingerprints ${this.calls.token.last}`;
    return digestOf(`${key} ${owner} ${secret}`).slice(0, ID_LENGTH);
  }

  isHarmless(owner: string, value: string): boolean {
    const { synced, harmless } = this;
    if (synced === undefined || harmless.size === 0) return false;
    const digest = digestOf(value);
    return [owner, undefined].some((one) => harmless.has(fingerprintOf(synced.key, one, digest)));
  }

  close(): void {
    this.timer.cancel();
    this.closing.abort();
  }

  private poll(): Promise<void> {
    this.polling ??= this.sync().finally(() => {
      this.polling = undefined;
    });
    return this.polling;
  }

  private async sync(): Promise<void> {
    const body = { version: this.synced?.version };
    const result = await this.calls.call(
      operation('POST /api/v1/secret-findings/fingerprints', { body }),
      {
        withinMs: CALL_MS_MAX,
        isValidBody: ({ key, version }) => typeof key === 'string' && typeof version === 'string',
        needsRoute: true,
        signal: this.closing.signal,
      },
    );
    this.lacksRoute = result.status === 404;
    if (!result.isOk) return;
    const { key, version, harmless } = result.body;
    this.synced = { key, version };
    if (harmless === undefined) return;
    this.harmless = new Set(harmless);
    this.onChange();
  }
}
