/**
 * Upgrades all deferred responses of one event-loop iteration together, without their own cork.
 *
 * uWebSockets.js expects an upgrade to be corked and warns on stderr otherwise. But in this build,
 * cork keeps treating the socket as an HTTP response after its handler has upgraded it, unless the
 * upgrade moved it to another address. It then reads WebSocket state as the "close after response"
 * flag: under load, one connection in ten was closed immediately. The library's check passes inside
 * any of its callbacks, so the upgrades run in a callback for another socket: the subscription
 * callback. If no connection is open, the first is upgraded in the cork of a spare response, and
 * provides the callback for the rest of its batch.
 */
import type {
  HttpResponse,
  UpgradeContext,
  WebSocket,
} from '../../../../http/front/front-library.js';
import { SUBPROTOCOL } from './frames.js';
import type { StreamSocketData } from './kill-stream.js';
import type { SpareResponse } from './spare-response.js';

/** Copied from the request, which uWebSockets.js invalidates when its handler returns. */
export interface Handshake {
  readonly key: string;
  readonly extensions: string;
  readonly context: UpgradeContext;
}

/** Nothing is ever published to it. */
const TOPIC = 'upgrade';

export class UpgradeBatch {
  private waiting: (() => void)[] = [];
  /** Pending upgrades by token digest. */
  private readonly byCredential = new Map<string, number>();

  /** `helper` returns any open connection, or undefined if there is none. */
  constructor(
    private readonly helper: () => WebSocket<StreamSocketData> | undefined,
    private readonly spare: Pick<SpareResponse, 'cork'>,
  ) {}

  /** The number of pending upgrades. They already count toward the connection limits. */
  get size(): number {
    return this.waiting.length;
  }

  sizeOf(credential: string): number {
    return this.byCredential.get(credential) ?? 0;
  }

  /**
   * Upgrades the response in a microtask, before any other socket or message port callback can run.
   * The library then calls `open`. The caller must not write to the response again.
   */
  add(res: HttpResponse, { key, extensions, context }: Handshake, data: StreamSocketData): void {
    if (this.waiting.length === 0) queueMicrotask(() => this.flush());
    const { credential } = data.stream;
    this.byCredential.set(credential, this.sizeOf(credential) + 1);
    this.waiting.push(() => {
      res.upgrade<StreamSocketData>(data, key, SUBPROTOCOL, extensions, context);
    });
  }

  /** The library's `subscription` handler, which it calls synchronously from `subscribe`. */
  subscribed(): void {
    const upgrades = this.waiting;
    this.waiting = [];
    this.byCredential.clear();
    for (const upgrade of upgrades) upgrade();
  }

  private flush(): void {
    if (this.helper() === undefined) this.spare.cork(() => this.waiting.shift()?.());
    const helper = this.helper();
    helper?.subscribe(TOPIC);
    helper?.unsubscribe(TOPIC);
    // Upgrade the rest directly if the first connection closed immediately and left no helper.
    this.subscribed();
  }
}
