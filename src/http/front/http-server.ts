/**
 * Halos's own HTTP interface: a request, a complete response, a streamed response and a WebSocket.
 * `native/` implements it on uWebSockets.js, and `portable/` on `node:http` and `ws`.
 */

import type { RequestHeader } from '../request/header-names.js';
import type { CompleteResponse, ResponseHead } from '../response/response.js';
import type { BodyReader } from './body-collector.js';

/**
 * One request, and the means to answer it. The handler must eventually call `send`, `stream` or
 * `cut`. Only the first response counts, and after an abort every call is ignored.
 */
export interface HttpRequest {
  /** The method, in upper case. */
  readonly method: string;
  /** Names and values alternate, in the order received. Names are in lower case. */
  readonly headers: readonly string[];
  readonly hasBody: boolean;
  /** The first header of that name. */
  header(name: RequestHeader): string | undefined;
  /** Returns the path, still percent-encoded. Call it before the handler returns. */
  path(): string;
  /** Returns the query without its `?`. Call it before the handler returns. */
  query(): string;
  /** The peer's 4 or 16 bytes. Call it before responding; it is empty after an abort. */
  address(): ArrayBuffer;

  /** Collects the body for `reader`. Call it before the handler returns. */
  readBody(reader: BodyReader): void;
  /**
   * `handler` runs if the connection ends before the whole response is on its way. Call this before
   * the route's handler returns, because an earlier end is not reported.
   */
  onAbort(handler: () => void): void;
  /** Whether the client has closed its side. It may have gone, or may still read the response. */
  hasClientClosed(): boolean;

  /**
   * Sends a whole response, or only its head for a HEAD request. `onSent` runs when the operating
   * system has all of it, so that a shutdown can no longer cut it.
   */
  send(response: CompleteResponse, requestId: string, onSent?: () => void): void;
  /** Begins a response of unknown length. Not for HEAD. */
  stream(head: ResponseHead, requestId: string): StreamedResponse;
  /** Closes the connection, so that the client cannot take what it received as complete. */
  cut(): void;
}

export interface StreamedResponse {
  /** Resolves when there is room for more, or with false after an abort. Await each call. */
  write(bytes: Buffer): Promise<boolean>;
  end(onSent: () => void): void;
}

/** A GET request with a `Sec-WebSocket-Key`. Unless it is upgraded, it is an ordinary request. */
export interface UpgradeRequest<Data> extends HttpRequest {
  /** Whether the headers form a valid handshake. If not, `upgrade` must not be called. */
  readonly canUpgrade: boolean;
  /**
   * Answers with 101. Before any other socket or message port is served, the route's `opened` is
   * called, or only its `closed` if the handshake fails.
   */
  upgrade(data: Data): void;
}

/** An open WebSocket connection. It must not be used after the route's `closed`. */
export interface WebSocketConnection {
  /** The bytes that were sent, but that the operating system has not yet accepted. */
  readonly bufferedBytes: number;
  /** Sends a text message, and with `ping` a ping after it. False if it was dropped. */
  send(text: Buffer, ping?: boolean): boolean;
  ping(): void;
  /** Sends a close frame. Calls the route's `closed` before it returns. */
  end(code: number, reason: string): void;
  /** Closes without a close frame. Calls the route's `closed` before it returns. */
  cut(): void;
}

/**
 * The limits and event handlers of one WebSocket path. `Data` is what the route knows about one
 * connection.
 */
export interface WebSocketRoute<Data> {
  readonly subprotocol: string;
  /** A larger message closes the connection. */
  readonly messageBytesMax: number;
  /** A connection with more buffered is cut. */
  readonly bufferedBytesMax: number;
  /** A connection that sends nothing for this long, not even a pong, is cut. From 16 to 960. */
  readonly idleSeconds: number;
  requested(request: UpgradeRequest<Data>): void;
  opened(data: Data, connection: WebSocketConnection): void;
  /** `message` is valid only during the call. */
  received(data: Data, message: Buffer, isBinary: boolean): void;
  pinged(data: Data): void;
  ponged(data: Data): void;
  /** Buffered bytes were sent. */
  drained(data: Data): void;
  closed(data: Data): void;
}

export type RequestHandler = (request: HttpRequest) => void;

export interface HttpServer {
  /**
   * Adds a handler for all methods. `pattern` is a path, or a prefix followed by `/*`, and the most
   * specific one wins.
   */
  route(pattern: string, handler: RequestHandler): void;
  /** Requests to `path` that are not an `UpgradeRequest` go to the other routes. */
  webSocket<Data>(path: string, route: WebSocketRoute<Data>): void;
  /** Resolves with the port, or with undefined if it cannot be bound. */
  listen(host: string, port: number): Promise<number | undefined>;
  /**
   * Stops accepting connections. Existing ones are still served, and `listen` can be called again.
   */
  stopListening(): void;
  /** Cuts every connection. Must be called before the thread exits. */
  close(): void;
}

/** What a server needs from its owner. */
export interface HttpServerHost {
  /** While this is true, every response tells the client to close its connection. */
  closesConnections(): boolean;
  /** Reports 1 for an opened connection, and -1 for a closed or upgraded one. */
  connectionsChanged(by: number): void;
  bodyReceived(bytes: number): void;
  /** A handler threw. Its connection is cut, and the thread goes on. */
  handlerFailed(error: unknown): void;
}

export type CreateHttpServer = (host: HttpServerHost) => HttpServer;
