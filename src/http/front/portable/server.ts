/**
 * The portable front end: an `HttpServer` on `node:http` and `ws`, for systems on which
 * uWebSockets.js does not load. It matches the native one's timeouts and its order of responses.
 */

import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { type AddressInfo, Server as NetServer, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { createServer } from '#runtime/node-http.js';
import { headBytesMax } from '../../request/head-limit.js';
import { type ConnectionTimeouts, ConnectionWatch } from '../connection-watch.js';
import type { HttpServer, HttpServerHost, RequestHandler, WebSocketRoute } from '../http-server.js';
import { mergeTinyChunks } from '../merge-chunks.js';
import { isUpgradeRequest } from '../web-socket-handshake.js';
import { Connection, type Serve } from './connection.js';
import { PortableRequest } from './request.js';
import { OfferingMessage } from './upgrade-offer.js';
import { PortableWebSockets } from './web-sockets.js';

/** The timeouts are like the native library's, for which the bundled proxies are tuned. */
const TIMEOUTS: ConnectionTimeouts = {
  receivingMs: 11_000,
  bodyBytesMin: 160 * 1024,
  sendingMs: 11_000,
};

type AnyWebSockets = Pick<PortableWebSockets<unknown>, 'serve' | 'close'>;

export class PortableServer implements HttpServer {
  private readonly server: Server;
  private readonly watch: ConnectionWatch;
  /** The open connections, without those that were upgraded. */
  private readonly connections = new Map<Duplex, Connection>();
  private readonly paths = new Map<string, RequestHandler>();
  /** The handlers of path prefixes, longest prefix first. */
  private readonly prefixes: (readonly [prefix: string, RequestHandler])[] = [];
  private readonly webSockets = new Map<string, AnyWebSockets>();

  /** `sharesPort` is true if other threads listen on the same port. */
  constructor(
    private readonly host: HttpServerHost,
    private readonly sharesPort: boolean,
  ) {
    const server = createServer({
      // `ConnectionWatch` replaces Node's timeouts.
      keepAliveTimeout: 0,
      headersTimeout: 0,
      requestTimeout: 0,
      // `serve` checks this instead, so that every response passes through `Connection`.
      requireHostHeader: false,
      maxHeaderSize: headBytesMax(),
      IncomingMessage: OfferingMessage,
    });
    this.server = server;
    this.watch = new ConnectionWatch(server, TIMEOUTS);
    // A client that half-closes (`shutdown`, `nc -N`) still expects the response.
    Object.assign(server, { httpAllowHalfOpen: true });
    const enqueuing = (serve: Serve) => (message: IncomingMessage, response: ServerResponse) => {
      this.watch.began(response);
      mergeTinyChunks(message);
      this.connections.get(message.socket)?.enqueue(response, serve);
    };
    server.on('connection', (socket) => this.add(socket));
    // An expectation other than `100-continue` is ignored (RFC 9110 §10.1.1).
    server.on('request', enqueuing(this.serve)).on('checkExpectation', enqueuing(this.serve));
    server.on('checkContinue', enqueuing(this.continueAndServe));
    server.on('upgrade', (_message, socket, rest) => {
      this.connections.get(socket)?.hold(rest, () => server.emit('connection', socket));
    });
    server.on('clientError', ({ code }: NodeJS.ErrnoException, socket) => {
      const status = code === 'HPE_HEADER_OVERFLOW' ? 431 : 400;
      if (code?.startsWith('HPE_')) this.connections.get(socket)?.rejectInput(status);
      else socket.destroy();
    });
    // A failed accept, as without file descriptors, leaves the server listening.
    server.on('error', () => undefined);
  }

  route(pattern: string, handler: RequestHandler): void {
    if (!pattern.endsWith('/*')) this.paths.set(pattern, handler);
    else this.prefixes.push([pattern.slice(0, -1), handler]);
    this.prefixes.sort(([one], [other]) => other.length - one.length);
  }

  webSocket<Data>(path: string, route: WebSocketRoute<Data>): void {
    this.webSockets.set(path, new PortableWebSockets(this.host, route, this.remove));
  }

  listen(host: string, port: number): Promise<number | undefined> {
    const { server } = this;
    return new Promise((resolve) => {
      const finish = (): void => {
        server.off('error', finish).off('listening', finish);
        resolve((server.address() as AddressInfo | null)?.port);
      };
      const address = { host, port, reusePort: this.sharesPort };
      server.on('error', finish).on('listening', finish).listen(address);
    });
  }

  stopListening(): void {
    // `http.Server.close` would also close idle connections, on which a request may be in transit.
    if (this.server.listening) NetServer.prototype.close.call(this.server);
  }

  close(): void {
    for (const route of this.webSockets.values()) route.close();
    this.watch.cutAll();
    this.server.close();
  }

  /** After a declined offer to upgrade, Node reports the same connection again. */
  private add(socket: Socket): void {
    if (this.connections.has(socket)) return;
    this.connections.set(socket, new Connection(socket));
    socket.once('close', () => this.remove(socket));
    this.host.connectionsChanged(1);
  }

  private readonly remove = (socket: Socket): void => {
    this.watch.release(socket);
    if (this.connections.delete(socket)) this.host.connectionsChanged(-1);
  };

  private readonly serve: Serve = (connection, response) => {
    const { httpVersion, headers } = response.req;
    if (httpVersion === '1.1' && headers.host === undefined) {
      connection.reject(response, 400);
      return;
    }
    const request = new PortableRequest(this.host, connection, response);
    const path = request.path();
    const webSockets = this.webSockets.get(path);
    if (webSockets !== undefined && isUpgradeRequest(request)) {
      webSockets.serve(connection, response);
    } else request.serve(this.handlerOf(path));
  };

  /** Node would queue `100 Continue` for a pipelined request, and then send the head before it. */
  private readonly continueAndServe: Serve = (connection, response) => {
    response.writeContinue();
    this.serve(connection, response);
  };

  private handlerOf(path: string): RequestHandler {
    const exact = this.paths.get(path);
    if (exact !== undefined) return exact;
    for (const [prefix, handler] of this.prefixes) if (path.startsWith(prefix)) return handler;
    return (request) => request.cut();
  }
}
