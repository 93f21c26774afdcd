/** Adapts a `ws` WebSocket to the uWebSockets.js API, including its idle timeouts and limits. */
import type { WebSocket as NodeWebSocket, RawData } from 'ws';
import type { Text, WebSocket, WebSocketBehavior } from '../front-library.js';

const OPEN = 1;
/** The return values of `send` in uWebSockets.js. */
const SENT = 1;
const BUFFERED = 0;
const DROPPED = 2;
/** A ping is sent this long before the idle timeout. */
const PING_AHEAD_SECONDS = 8;

export class PortableWebSocket<Data> implements WebSocket<Data> {
  private silentSeconds = 0;
  private isPinged = false;
  private isClosed = false;

  constructor(
    private readonly socket: NodeWebSocket,
    private readonly behavior: WebSocketBehavior<Data>,
    private readonly data: Data,
  ) {
    socket.on('message', (message: RawData, isBinary: boolean) => {
      if (!this.recordActivity()) return;
      const bytes = message as Buffer;
      const own = bytes.buffer.slice(bytes.byteOffset, bytes.byteOffset + bytes.length);
      behavior.message(this, own as ArrayBuffer, isBinary);
    });
    socket.on('ping', () => {
      if (this.recordActivity()) behavior.ping(this);
    });
    socket.on('pong', () => {
      if (this.recordActivity()) behavior.pong(this);
    });
    // Every error is followed by a close event.
    socket.on('error', () => undefined);
    socket.once('close', () => this.handleClose());
  }

  getUserData(): Data {
    return this.data;
  }

  getBufferedAmount(): number {
    return this.socket.bufferedAmount;
  }

  send(message: Text, isBinary = false): number {
    if (this.socket.readyState !== OPEN) return DROPPED;
    const length = typeof message === 'string' ? message.length : message.byteLength;
    if (this.socket.bufferedAmount + length > this.behavior.maxBackpressure) {
      if (this.behavior.closeOnBackpressureLimit) this.close();
      return DROPPED;
    }
    this.socket.send(message, { binary: isBinary, compress: false });
    return this.socket.bufferedAmount > 0 ? BUFFERED : SENT;
  }

  ping(): number {
    if (this.socket.readyState === OPEN) this.socket.ping();
    return SENT;
  }

  cork(write: () => void): this {
    write();
    return this;
  }

  end(code?: number, reason?: string): void {
    this.socket.close(code, reason);
    this.handleClose();
  }

  close(): void {
    this.socket.terminate();
    this.handleClose();
  }

  subscribe(): boolean {
    this.behavior.subscription();
    return true;
  }

  unsubscribe(): boolean {
    return true;
  }

  /** Call this every `seconds` seconds. Pings, and eventually closes, a silent connection. */
  tick(seconds: number): void {
    const { idleTimeout, sendPingsAutomatically } = this.behavior;
    this.silentSeconds += seconds;
    if (this.silentSeconds >= idleTimeout) this.close();
    else if (this.silentSeconds >= idleTimeout - PING_AHEAD_SECONDS && !this.isPinged) {
      this.isPinged = true;
      if (sendPingsAutomatically) this.ping();
    }
  }

  /** Resets the idle timer. Returns false after the close, when events must not be delivered. */
  private recordActivity(): boolean {
    this.silentSeconds = 0;
    this.isPinged = false;
    return !this.isClosed;
  }

  private handleClose(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.behavior.close(this);
  }
}
