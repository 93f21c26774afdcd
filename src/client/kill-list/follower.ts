/**
 * Follows a Halos server's kill list for a gateway over one WebSocket connection at a time,
 * resuming from the current version, until `close`.
 *
 * States: connecting → open → waiting → connecting … Every failure leads to waiting; only `close`
 * stops the client, and the last list stays active. Waiting ends early when the machine resumes
 * from sleep or the token changes.
 *
 * Each frame is applied to the local `copy`, passed to `onEvent`, and then acknowledged, which
 * tells the server that the gateway enforces that version. A tick each second detects sleep and
 * silence, and sends a ping when one is due.
 */

import type { Socket } from 'node:net';
import { type ClientOptions, type RawData, WebSocket } from 'ws';
import type { Random } from '../../runtime/random.js';
import { type Clock, repeat, type Timer } from '../../runtime/time/clock.js';
import { retryAfterMs } from '../../runtime/time/retry-after.js';
import { operation } from '../api/operations.js';
import type { GatewayProcess } from '../process/gateway-process.js';
import { GatewayToken } from '../transport/gateway-token.js';
import { agentFor, withProxyHint } from '../transport/http-agent.js';
import type { HttpAgent } from '../transport/server-access.js';
import { type Disconnect, disconnectFromClose, disconnectFromStatus } from './disconnect.js';
import { type Frame, parseFrame } from './frames.js';
import { KillListCopy } from './kill-list-copy.js';
import type { KillListEvent } from './kill-list-events.js';
import { currentMoment, type Moment, msBetween } from './moment.js';
import { ReconnectPause } from './reconnect-pause.js';

const SUBPROTOCOL = 'halo.kill-list.v1';
const PATH = operation('GET /api/v1/kill-list/stream').url;
/** Three heartbeat periods. A server silent for this long is treated as dead, even if TCP is up. */
export const SILENT_MAX_MS = 15_000;
const HANDSHAKE_MAX_MS = 10_000;
/** Limits how long an unfinished close handshake can delay process exit. */
const CLOSE_MAX_MS = 2_000;
/**
 * The largest frame. It exceeds a delta that replaces a maximum-size list with full-length reasons.
 */
const FRAME_BYTES_MAX = 32 * 1024 * 1024;
/** How often a ping confirms that everything the server has sent has arrived. */
const PING_PERIOD_MS = 5_000;
/** How often to check for sleep, silence and a due ping. */
const TICK_PERIOD_MS = 1_000;
/** The wall and monotonic clocks diverge this much only after a sleep or a clock adjustment. */
const SLEPT_MIN_MS = 2_000;
/** Close code that the client sends after a missed or unparsable frame. */
const CLOSE_GAP = 4000;

export interface FollowerOptions {
  /** `http://` or `https://` server URLs, tried in turn. */
  readonly urls: readonly string[];
  /** Called before each connection, and about once a second while the token is rejected. */
  readonly token: () => string | Promise<string>;
  readonly onEvent: (event: KillListEvent) => void;
  readonly beforeAck?: (() => Promise<void> | undefined) | undefined;
  readonly agent?: HttpAgent | undefined;
  readonly process?: Pick<GatewayProcess, 'headers'> | undefined;
  readonly clock: Clock;
  readonly random: Random;
}

/** Mutable state of one WebSocket connection, from the upgrade request on. */
interface Connection {
  readonly socket: WebSocket;
  /** The underlying TCP socket, set after the upgrade. */
  tcpSocket: Socket | undefined;
  openedAtMs: number | undefined;
  ackedVersion: number;
  /**
   * Bytes received, and when that count last grew, so that a slow frame is not taken for silence.
   */
  receivedBytes: number;
  receivedAtMs: number;
  /** When the latest probe was sent: first the upgrade request, then numbered pings. */
  probeSentAt: Moment;
  isAnswered: boolean;
  pings: number;
}

/** Call `start` once. `close` is idempotent. */
export class Follower {
  readonly copy = new KillListCopy();
  private readonly pause: ReconnectPause;
  private readonly token: GatewayToken;
  private current: Connection | undefined;
  private timer: Timer | undefined;
  private ticker: Timer | undefined;
  private lastTickAt: Moment;
  /** Counts connection attempts. Asynchronous work compares it to detect that it is stale. */
  private attempts = 0;
  /** The last value of `copy.since` for which `onEvent` and `beforeAck` have finished. */
  private enforced: string | undefined;
  private triedToken: string | undefined;
  private rejectedToken: string | undefined;
  private isClosed = false;

  constructor(private readonly options: FollowerOptions) {
    this.pause = new ReconnectPause(options.random);
    this.token = new GatewayToken(options.token, options.clock);
    this.lastTickAt = currentMoment(options.clock);
  }

  get isConnected(): boolean {
    return this.current?.openedAtMs !== undefined;
  }

  start(): void {
    this.ticker = repeat(this.options.clock, TICK_PERIOD_MS, () => this.tick());
    void this.connect();
  }

  close(): void {
    this.isClosed = true;
    this.timer?.cancel();
    this.ticker?.cancel();
    const socket = this.current?.socket;
    this.current = undefined;
    if (socket?.readyState === WebSocket.OPEN) socket.close(1000);
    else socket?.terminate();
  }

  private async connect(): Promise<void> {
    this.timer?.cancel();
    const { urls } = this.options;
    const url = urls[this.attempts % urls.length] ?? '';
    this.attempts += 1;
    const attempt = this.attempts;
    const isStale = (): boolean => this.isClosed || attempt !== this.attempts;
    try {
      const token = await this.token.read();
      if (isStale()) return;
      this.triedToken = token;
      this.attachListeners(this.open(url, token), url);
    } catch (error) {
      if (!isStale()) this.scheduleReconnect(undefined, { code: 0, reason: messageOf(error) });
    }
  }

  private open(url: string, token: string): WebSocket {
    const { since } = this.copy;
    // Servers count `since` as an acknowledgment, so only an enforced version may be resumed.
    const query = since === undefined || since !== this.enforced ? '' : `?since=${since}`;
    const address = url.replace(/^http/, 'ws').replace(/\/+$/, '') + PATH + query;
    // The `ws` type definitions lack `closeTimeout`.
    const options: ClientOptions & { readonly closeTimeout: number } = {
      agent: agentFor(url, this.options.agent),
      headers: { authorization: `Bearer ${token}`, ...this.options.process?.headers() },
      handshakeTimeout: HANDSHAKE_MAX_MS,
      closeTimeout: CLOSE_MAX_MS,
      maxPayload: FRAME_BYTES_MAX,
      perMessageDeflate: false,
    };
    return new WebSocket(address, SUBPROTOCOL, options);
  }

  private attachListeners(socket: WebSocket, url: string): void {
    const { clock } = this.options;
    let disconnect: Disconnect | undefined;
    const requestedAt = currentMoment(clock);
    const connection: Connection = {
      socket,
      tcpSocket: undefined,
      openedAtMs: undefined,
      ackedVersion: -1,
      receivedBytes: 0,
      receivedAtMs: requestedAt.monotonicMs,
      probeSentAt: requestedAt,
      isAnswered: false,
      pings: 0,
    };
    this.current = connection;
    socket.on('upgrade', (response) => {
      connection.tcpSocket = response.socket;
    });
    socket.on('open', () => {
      connection.openedAtMs = clock.monotonicMs();
      connection.receivedAtMs = connection.openedAtMs;
      this.emit({ type: 'connected', url });
    });
    socket.on('message', (data, isBinary) => {
      if (this.current === connection) this.receive(connection, data, isBinary);
    });
    socket.on('pong', (data) => {
      const isNewest = String(data) === String(connection.pings);
      if (this.current === connection && isNewest) this.answered(connection);
    });
    socket.on('unexpected-response', (request, response) => {
      const { statusCode = 0, headers } = response;
      disconnect = disconnectFromStatus(
        statusCode,
        retryAfterMs(headers['retry-after'], clock.wallMs()),
      );
      request.destroy();
      socket.terminate();
    });
    socket.on('error', (error) => {
      disconnect ??= { code: 0, reason: withProxyHint(messageOf(error), this.options.agent) };
    });
    socket.on('close', (code, reason) => {
      if (this.current !== connection) return;
      const text = reason.toString('utf8');
      this.scheduleReconnect(
        connection,
        code === 1006 && disconnect ? disconnect : disconnectFromClose(code, text),
      );
    });
  }

  private receive(connection: Connection, data: RawData, isBinary: boolean): void {
    const { clock } = this.options;
    const frame = isBinary ? undefined : parseFrame(String(data));
    if (frame === undefined) {
      this.abandon(connection, 'no frame of this protocol');
      return;
    }
    const held = this.copy.version;
    const outcome = this.copy.applyFrame(frame, currentMoment(clock));
    if (outcome === 'gap') {
      this.emit({ type: 'gap', held, version: frame.version });
      this.abandon(connection, 'what arrived does not follow');
      return;
    }
    if (outcome === 'part') return;
    // The server does a catch-up read first, so its first frame is no older than the request.
    if (connection.pings === 0) this.answered(connection);
    // The acknowledgment means that the listener has acted on the change.
    const event = this.eventOf(frame, outcome);
    if (event === undefined || this.emit(event)) this.acknowledge(connection);
  }

  private eventOf(frame: Frame, outcome: string): KillListEvent | undefined {
    const { clock } = this.options;
    if (frame.type === 'heartbeat') {
      return { type: 'heartbeat', version: frame.version, asOf: frame.asOf };
    }
    if (outcome === 'changed' && frame.type === 'delta') {
      const { from, version, set, lift } = frame;
      return { type: 'change', from, version, set, lift };
    }
    if (frame.type !== 'snapshot') return undefined;
    const { epoch, version } = this.copy;
    const entries = this.copy.entries(clock.monotonicMs(), clock.wallMs());
    return { type: 'list', epoch, version, entries };
  }

  /**
   * Passes an event to the listener, and returns false if that throws. The exception is rethrown
   * later, so that it cannot stop the reconnect timer or the WebSocket's frame parser.
   */
  private emit(event: KillListEvent): boolean {
    try {
      this.options.onEvent(event);
      return true;
    } catch (error) {
      this.options.clock.afterTurn(() => {
        throw error;
      });
      return false;
    }
  }

  private acknowledge(connection: Connection): void {
    const { version, since } = this.copy;
    const isOurs = this.current === connection;
    if (!isOurs || version < 0 || connection.ackedVersion === version) return;
    const send = (): void => {
      if (this.copy.since !== since) return;
      this.enforced = since;
      if (this.current !== connection) return;
      connection.ackedVersion = version;
      connection.socket.send(JSON.stringify({ type: 'ack', version }));
    };
    const pending = this.options.beforeAck?.();
    if (pending === undefined) send();
    else void pending.then(send);
  }

  /**
   * Records the response to a probe. Frames arrive in order, so all earlier ones have been
   * received.
   */
  private answered(connection: Connection): void {
    connection.isAnswered = true;
    this.copy.answered(connection.probeSentAt);
  }

  private tick(): void {
    const { clock } = this.options;
    const { lastTickAt, current } = this;
    const now = currentMoment(clock);
    this.lastTickAt = now;
    const awakeMs = now.monotonicMs - lastTickAt.monotonicMs;
    if (msBetween(lastTickAt, now) - awakeMs >= SLEPT_MIN_MS) this.wake();
    else if (current?.tcpSocket !== undefined) this.checkLiveness(current, current.tcpSocket, now);
  }

  /** Reconnects after a sleep, when the connection is probably dead and any backoff is obsolete. */
  private wake(): void {
    const { current } = this;
    const wasConnected = this.isConnected;
    this.current = undefined;
    current?.socket.terminate();
    this.copy.disconnected();
    this.pause.ended(Infinity);
    void this.connect();
    if (!wasConnected) return;
    const reason = 'the machine resumed from sleep';
    this.emit({ type: 'disconnected', code: 0, reason, retryInMs: 0 });
  }

  private checkLiveness(connection: Connection, { bytesRead }: Socket, now: Moment): void {
    if (bytesRead !== connection.receivedBytes) {
      connection.receivedBytes = bytesRead;
      connection.receivedAtMs = now.monotonicMs;
    } else if (now.monotonicMs - connection.receivedAtMs > SILENT_MAX_MS) {
      connection.socket.terminate();
      return;
    }
    if (!connection.isAnswered || msBetween(connection.probeSentAt, now) < PING_PERIOD_MS) return;
    connection.probeSentAt = now;
    connection.isAnswered = false;
    connection.pings += 1;
    connection.socket.ping(String(connection.pings));
  }

  /** Ignores further frames. `ws` terminates the socket if the server does not close it. */
  private abandon(connection: Connection, reason: string): void {
    connection.socket.close(CLOSE_GAP, reason);
    this.scheduleReconnect(connection, { code: CLOSE_GAP, reason });
  }

  private scheduleReconnect(connection: Connection | undefined, disconnect: Disconnect): void {
    this.current = undefined;
    this.copy.disconnected();
    if (this.isClosed) return;
    const { clock } = this.options;
    const openedAtMs = connection?.openedAtMs;
    this.pause.ended(openedAtMs === undefined ? 0 : clock.monotonicMs() - openedAtMs);
    const retryInMs = Math.round(this.pause.nextMs(disconnect));
    const { code, reason } = disconnect;
    if (disconnect.isRejected === true) this.emit({ type: 'refused', retryInMs });
    else this.emit({ type: 'disconnected', code, reason, retryInMs });
    if (this.isClosed) return;
    this.wait(retryInMs, disconnect.byToken === true ? this.tokenPauseMs() : retryInMs);
  }

  /** Delay before the token is read again. It backs off only if each new token is rejected too. */
  private tokenPauseMs(): number {
    const isAnother = this.triedToken !== this.rejectedToken;
    this.rejectedToken = this.triedToken;
    return isAnother ? this.pause.nextMs() : TICK_PERIOD_MS;
  }

  /**
   * Connects after `forMs`, or earlier if the token has changed, first checked after `checkInMs`.
   */
  private wait(forMs: number, checkInMs: number): void {
    this.timer = this.options.clock.schedule(async () => {
      const { attempts } = this;
      const leftMs = forMs - checkInMs;
      const isDue = leftMs <= 0 || (await this.token.differsFrom(this.triedToken));
      if (this.isClosed || attempts !== this.attempts) return;
      if (isDue) void this.connect();
      else this.wait(leftMs, Math.min(leftMs, TICK_PERIOD_MS));
    }, checkInMs);
  }
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : 'failed';
}
