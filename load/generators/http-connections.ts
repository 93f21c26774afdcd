/**
 * Minimal keep-alive HTTP/1.1 connections to one server. Each has at most one request in flight,
 * because the server does not support pipelining. Requests queue when no connection is idle.
 */
import { connect, type Socket } from 'node:net';

/** `status` is 0 if the connection broke before the response arrived. */
export interface HttpResponse {
  readonly status: number;
  readonly body: string;
}

/** One request. Its text is built lazily, at the moment it is sent. */
export interface HttpExchange {
  /** The complete request: head, empty line and body. */
  text(): string;
  answered(response: HttpResponse): void;
}

const BROKEN: HttpResponse = { status: 0, body: '' };
const HEAD_END = '\r\n\r\n';
const LENGTH = /\r\ncontent-length: (\d+)/i;

/** A bounded pool. Connections that close while idle are reopened on demand. */
export class HttpConnections {
  /**
   * Used in FIFO order, which mimics many clients. Otherwise the server would close the unused
   * connections together in the middle of a run.
   */
  private readonly idle = new Set<Connection>();
  private readonly waiting: HttpExchange[] = [];
  private next = 0;
  private open = 0;
  private stopped = false;

  constructor(
    private readonly url: URL,
    private readonly connectionsMax: number,
  ) {}

  /** The number of requests waiting for a connection. */
  get inLine(): number {
    return this.waiting.length - this.next;
  }

  /** Opens all connections in advance, so that no request pays for a handshake. */
  async fill(): Promise<void> {
    const worker = async (): Promise<void> => {
      while (this.open < this.connectionsMax) {
        const connection = this.connect();
        await connection.connected;
        this.idle.add(connection);
      }
    };
    await Promise.all(Array.from({ length: OPENING_MAX }, worker));
  }

  send(exchange: HttpExchange): void {
    let connection = this.takeIdle();
    for (; connection?.isOld; connection = this.takeIdle()) connection.destroy();
    if (connection !== undefined) connection.send(exchange);
    else if (this.open < this.connectionsMax) this.connect().send(exchange);
    else this.waiting.push(exchange);
  }

  /** Sends an ASCII JSON body, or none. `request` is the method and the path. */
  call(request: string, token: string, sent?: object): Promise<HttpResponse> {
    const body = sent === undefined ? '' : JSON.stringify(sent);
    const text =
      `${request} HTTP/1.1\r\nhost: load\r\ncontent-type: application/json\r\n` +
      `authorization: Bearer ${token}\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
    return new Promise((answered) => this.send({ text: () => text, answered }));
  }

  private takeIdle(): Connection | undefined {
    const [oldest] = this.idle;
    if (oldest !== undefined) this.idle.delete(oldest);
    return oldest;
  }

  /** Closes idle connections now, and busy ones after their response. */
  stop(): void {
    this.stopped = true;
    for (const connection of this.idle) connection.destroy();
  }

  private connect(): Connection {
    this.open += 1;
    return new Connection(this.url, {
      freed: (connection) => this.freed(connection),
      ended: (connection) => this.ended(connection),
    });
  }

  private freed(connection: Connection): void {
    const exchange = this.waiting[this.next];
    if (this.stopped) connection.destroy();
    else if (exchange === undefined) this.idle.add(connection);
    else {
      this.next += 1;
      if (this.next >= COMPACT_AT) {
        this.waiting.splice(0, this.next);
        this.next = 0;
      }
      connection.send(exchange);
    }
  }

  private ended(connection: Connection): void {
    this.open -= 1;
    this.idle.delete(connection);
    const exchange = this.waiting[this.next];
    if (exchange === undefined || this.stopped) return;
    this.next += 1;
    this.connect().send(exchange);
  }
}

/** Shared by all sockets: the data is copied out before the next read. */
const READ_BUFFER = Buffer.alloc(64 * 1024);
/** Concurrent handshakes. More would only wait in the server's backlog. */
const OPENING_MAX = 64;
/**
 * A connection idle for longer is not reused: the server closes it after about 12 s, and a request
 * that races with the close is lost. Proxies must do likewise: see `reverse-proxies.md`.
 */
const IDLE_MAX_MS = 5_000;
/** Served requests are removed from the queue in batches of this size, to amortize the cost. */
const COMPACT_AT = 4_096;

interface ConnectionOwner {
  freed(connection: Connection): void;
  ended(connection: Connection): void;
}

class Connection {
  readonly connected: Promise<void>;
  private readonly socket: Socket;
  private exchange: HttpExchange | undefined;
  private unread = '';
  private idleSinceMs = performance.now();

  constructor(
    url: URL,
    private readonly owner: ConnectionOwner,
  ) {
    this.socket = connect({
      port: Number(url.port),
      host: url.hostname,
      noDelay: true,
      onread: {
        buffer: READ_BUFFER,
        callback: (bytes) => {
          this.received(READ_BUFFER.toString('latin1', 0, bytes));
          return true;
        },
      },
    });
    this.socket.on('error', () => undefined);
    this.socket.on('close', () => this.closed());
    this.connected = new Promise((resolve, reject) => {
      this.socket.once('connect', resolve);
      this.socket.once('close', () => reject(new Error('A connection was refused.')));
    });
    this.connected.catch(() => undefined);
  }

  /** Whether the server may be about to close it. */
  get isOld(): boolean {
    return performance.now() - this.idleSinceMs > IDLE_MAX_MS;
  }

  send(exchange: HttpExchange): void {
    this.exchange = exchange;
    this.socket.write(exchange.text(), 'latin1');
  }

  destroy(): void {
    this.socket.destroy();
  }

  private received(chunk: string): void {
    const text = this.unread === '' ? chunk : this.unread + chunk;
    const end = text.indexOf(HEAD_END);
    const head = end < 0 ? '' : text.slice(0, end);
    const length = Number(LENGTH.exec(head)?.[1] ?? 0);
    const bodyAt = end + HEAD_END.length;
    if (end < 0 || text.length < bodyAt + length) {
      this.unread = text;
      return;
    }
    this.unread = '';
    const { exchange } = this;
    this.exchange = undefined;
    this.idleSinceMs = performance.now();
    const body = text.slice(bodyAt, bodyAt + length);
    exchange?.answered({ status: Number(head.slice(9, 12)), body });
    this.owner.freed(this);
  }

  private closed(): void {
    const { exchange } = this;
    this.exchange = undefined;
    this.owner.ended(this);
    exchange?.answered(BROKEN);
  }
}
