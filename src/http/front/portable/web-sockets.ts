/**
 * Implements a `WebSocketRoute` on `ws`, and adds the pings and the idle timeout that
 * uWebSockets.js has built in.
 */

import type { ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { type WebSocket, WebSocketServer } from 'ws';
import { repeat, systemClock, type Timer } from '#runtime/time/clock.js';
import type {
  HttpServerHost,
  UpgradeRequest,
  WebSocketConnection,
  WebSocketRoute,
} from '../http-server.js';
import { isValidHandshake } from '../web-socket-handshake.js';
import type { Connection } from './connection.js';
import { PortableRequest } from './request.js';

const TICK_SECONDS = 4;
/** A ping is sent this long before the idle timeout. */
const PING_AHEAD_SECONDS = 8;

export class PortableWebSockets<Data> {
  private readonly server: WebSocketServer;
  private readonly open = new Set<PortableWebSocket<Data>>();
  private readonly timer: Timer;

  /** `onUpgraded` is told of each connection that no longer speaks HTTP. */
  constructor(
    readonly host: HttpServerHost,
    readonly route: WebSocketRoute<Data>,
    private readonly onUpgraded: (socket: Socket) => void,
  ) {
    this.server = new WebSocketServer({
      noServer: true,
      clientTracking: false,
      perMessageDeflate: false,
      maxPayload: route.messageBytesMax,
      handleProtocols: () => route.subprotocol,
    });
    this.timer = repeat(systemClock, TICK_SECONDS * 1_000, () => {
      for (const connection of this.open) connection.tick();
    });
  }

  serve(connection: Connection, response: ServerResponse): void {
    new PortableUpgradeRequest(this, connection, response).serve((request) =>
      this.route.requested(request),
    );
  }

  /** Upgrades a connection. Returns false if the handshake failed, which `ws` answers itself. */
  upgrade(socket: Socket, response: ServerResponse, data: Data): boolean {
    let isOpen = false;
    response.detachSocket(socket);
    this.server.handleUpgrade(response.req, socket, Buffer.alloc(0), (webSocket) => {
      isOpen = true;
      this.onUpgraded(socket);
      const connection = new PortableWebSocket(webSocket, socket, this.route, data);
      this.open.add(connection);
      webSocket.once('close', () => this.open.delete(connection));
      this.route.opened(data, connection);
    });
    return isOpen;
  }

  close(): void {
    this.timer.cancel();
    for (const connection of this.open) connection.cut();
  }
}

class PortableUpgradeRequest<Data> extends PortableRequest implements UpgradeRequest<Data> {
  readonly canUpgrade = isValidHandshake(this);

  constructor(
    private readonly sockets: PortableWebSockets<Data>,
    connection: Connection,
    response: ServerResponse,
  ) {
    super(sockets.host, connection, response);
  }

  upgrade(data: Data): void {
    const { sockets, connection, response } = this;
    const isAllowed = this.canUpgrade && this.beginAnswer();
    // Node hands over the socket only after the request's handler has returned.
    queueMicrotask(() => {
      if (!isAllowed || this.isAborted || !connection.release()) this.cut();
      else if (sockets.upgrade(connection.socket, response, data)) {
        this.sent();
        connection.forgetRequests();
        return;
      }
      sockets.route.closed(data);
    });
  }
}

class PortableWebSocket<Data> implements WebSocketConnection {
  private silentSeconds = 0;
  private isClosed = false;

  constructor(
    private readonly webSocket: WebSocket,
    socket: Socket,
    private readonly route: WebSocketRoute<Data>,
    private readonly data: Data,
  ) {
    webSocket.on('message', (message: Buffer, isBinary) => {
      if (this.heard()) route.received(data, message, isBinary);
    });
    webSocket.on('ping', () => this.heard() && route.pinged(data));
    webSocket.on('pong', () => this.heard() && route.ponged(data));
    socket.on('drain', () => this.isClosed || route.drained(data));
    // After a protocol error, `ws` sends a close frame and waits for the peer.
    webSocket.on('error', () => this.closed());
    webSocket.once('close', () => this.closed());
  }

  get bufferedBytes(): number {
    return this.webSocket.bufferedAmount;
  }

  send(text: Buffer, ping = false): boolean {
    if (this.bufferedBytes > this.route.bufferedBytesMax) this.cut();
    if (this.isClosed) return false;
    // A connection that the peer is closing ignores this, and reports its close soon.
    this.webSocket.send(text, { binary: false });
    if (ping) this.ping();
    return true;
  }

  ping(): void {
    this.webSocket.ping();
  }

  end(code: number, reason: string): void {
    this.webSocket.close(code, reason);
    this.closed();
  }

  cut(): void {
    this.webSocket.terminate();
    this.closed();
  }

  /** Pings a silent connection, and eventually cuts it. */
  tick(): void {
    this.silentSeconds += TICK_SECONDS;
    const leftSeconds = this.route.idleSeconds - this.silentSeconds;
    if (leftSeconds <= 0) this.cut();
    else if (leftSeconds <= PING_AHEAD_SECONDS) this.ping();
  }

  /** Resets the idle timeout. False after the close, when events must not be delivered. */
  private heard(): boolean {
    this.silentSeconds = 0;
    return !this.isClosed;
  }

  private closed(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.route.closed(this.data);
  }
}
