/**
 * Upgrades all deferred responses of one event-loop iteration together, without their own cork.
 *
 * uWebSockets.js expects an upgrade to be corked and warns on stderr otherwise. But in version
 * 20.41, cork keeps treating the socket as an HTTP response after its handler has upgraded it,
 * unless the upgrade moved it to another address. It then reads WebSocket state as the "close after
 * response" flag: under load, one connection in ten was closed immediately. The library's check
 * passes inside any of its callbacks, so the upgrades run in a callback for another socket: the
 * subscription callback. If no connection is open, the first is upgraded in the cork of a spare
 * response, and provides the callback for the rest of its batch.
 */
import type { WebSocket } from 'uWebSockets.js';
import type { SpareResponse } from './spare-response.js';

/** The topic whose subscription triggers the callback. Nothing is ever published to it. */
const TOPIC = 'upgrade';

export class UpgradeBatch {
  private waiting: (() => void)[] = [];

  /** `helper` returns any open connection, or undefined if there is none. */
  constructor(
    private readonly helper: () => WebSocket<unknown> | undefined,
    private readonly spare: Pick<SpareResponse, 'cork'>,
  ) {}

  /** Runs `upgrade` in a microtask, before any other socket or message port callback can run. */
  add(upgrade: () => void): void {
    if (this.waiting.length === 0) queueMicrotask(() => this.flush());
    this.waiting.push(upgrade);
  }

  /** The library's `subscription` handler, which it calls synchronously from `subscribe`. */
  subscribed(): void {
    const upgrades = this.waiting;
    this.waiting = [];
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
