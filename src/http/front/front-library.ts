/**
 * The subset of the uWebSockets.js API that the front end uses; its documentation defines the
 * semantics. `portable/` implements the same subset on Node's `http` module, for systems where the
 * native library cannot load.
 */

export type Text = string | ArrayBuffer | Uint8Array;

/** Valid only until its handler returns. */
export interface HttpRequest {
  /** In lower case. */
  getMethod(): string;
  /** As received, without the query. */
  getUrl(): string;
  getQuery(): string;
  /** Returns '' if the header is absent. */
  getHeader(lowerCaseName: string): string;
  forEach(each: (name: string, value: string) => void): void;
}

/** Everything written within `cork` is sent together. */
export interface HttpResponse {
  onAborted(handler: () => void): HttpResponse;
  /** A chunk's memory is reclaimed when the handler returns. */
  onData(handler: (chunk: ArrayBuffer, isLast: boolean) => void): HttpResponse;
  onWritable(handler: (offset: number) => boolean): HttpResponse;
  cork(write: () => void): HttpResponse;
  writeStatus(status: string): HttpResponse;
  writeHeader(name: string, value: string): HttpResponse;
  /** Uses chunked encoding. Returns false on backpressure. */
  write(chunk: Text): boolean;
  end(body?: Text, closeConnection?: boolean): HttpResponse;
  endWithoutBody(reportedLength?: number, closeConnection?: boolean): HttpResponse;
  tryEnd(chunk: Text, totalBytes: number): [isAccepted: boolean, isDone: boolean];
  getWriteOffset(): number;
  getRemoteAddress(): ArrayBuffer;
  /** Closes the connection immediately. */
  close(): HttpResponse;
  upgrade<Data>(
    data: Data,
    key: string,
    protocol: string,
    extensions: string,
    context: UpgradeContext,
  ): void;
}

/** Opaque; only passed back to `upgrade`. */
export type UpgradeContext = object;

export interface WebSocket<Data> {
  getUserData(): Data;
  getBufferedAmount(): number;
  /** 1: sent, 0: buffered, 2: dropped. */
  send(message: Text, isBinary?: boolean, compress?: boolean): number;
  ping(): number;
  cork(write: () => void): WebSocket<Data>;
  /** Sends a close frame. Calls the behavior's `close` before it returns. */
  end(code?: number, reason?: string): void;
  /** Closes without a close frame. */
  close(): void;
  subscribe(topic: string): boolean;
  unsubscribe(topic: string): boolean;
}

export interface WebSocketBehavior<Data> {
  readonly maxPayloadLength: number;
  readonly idleTimeout: number;
  readonly sendPingsAutomatically: boolean;
  readonly maxBackpressure: number;
  readonly closeOnBackpressureLimit: number;
  readonly upgrade: (res: HttpResponse, req: HttpRequest, context: UpgradeContext) => void;
  readonly subscription: () => void;
  readonly open: (socket: WebSocket<Data>) => void;
  readonly message: (socket: WebSocket<Data>, message: ArrayBuffer, isBinary: boolean) => void;
  readonly ping: (socket: WebSocket<Data>) => void;
  readonly pong: (socket: WebSocket<Data>) => void;
  readonly drain: (socket: WebSocket<Data>) => void;
  readonly close: (socket: WebSocket<Data>) => void;
}

export type Handler = (res: HttpResponse, req: HttpRequest) => void;

export type ListenSocket = object;

/** A route pattern is a literal path, or a prefix followed by `/*`. */
export interface TemplatedApp {
  get(pattern: string, handler: Handler): TemplatedApp;
  post(pattern: string, handler: Handler): TemplatedApp;
  put(pattern: string, handler: Handler): TemplatedApp;
  patch(pattern: string, handler: Handler): TemplatedApp;
  del(pattern: string, handler: Handler): TemplatedApp;
  head(pattern: string, handler: Handler): TemplatedApp;
  options(pattern: string, handler: Handler): TemplatedApp;
  any(pattern: string, handler: Handler): TemplatedApp;
  ws<Data>(pattern: string, behavior: WebSocketBehavior<Data>): TemplatedApp;
  /** Reports each opened (1) and closed (-1) connection. */
  filter(counted: (res: HttpResponse, change: number) => void): TemplatedApp;
  listen(host: string, port: number, listening: (socket: ListenSocket | false) => void): void;
  close(): void;
}

export interface FrontLibrary {
  readonly kind: 'native' | 'portable';
  App(): TemplatedApp;
  portOf(socket: ListenSocket): number;
  /** Existing connections are still served. */
  stopListening(socket: ListenSocket): void;
}
