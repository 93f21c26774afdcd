/**
 * The portable front end, on Node's `http` and `ws`: slower, but available everywhere. It emulates
 * only the subset of uWebSockets.js in `../front-library.ts`.
 */
import type { IncomingMessage, Server } from 'node:http';
import { type AddressInfo, Server as NetServer, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { WebSocketServer } from 'ws';
import { createServer, ServerResponse } from '../../../runtime/node-http.js';
import { repeat, systemClock, type Timer } from '../../../runtime/time/clock.js';
import { headBytesMax } from '../../request/head-limit.js';
import type {
  FrontLibrary,
  Handler,
  HttpResponse,
  ListenSocket,
  TemplatedApp,
  WebSocketBehavior,
} from '../front-library.js';
import { PortableRequest } from './request.js';
import { PortableResponse, type Upgrade } from './response.js';
import { upgradingOnly } from './upgrade-offer.js';
import { PortableWebSocket } from './web-socket.js';

/** The native library's idle timeout, for which the bundled proxy configurations are tuned. */
const KEEP_ALIVE_MS = 12_000;
/** The timeout for a whole request, which allows a 256 KB body at 22 KB/s. */
const REQUEST_MS = 12_000;
const IDLE_CHECK_SECONDS = 4;

interface Route {
  readonly method: string;
  readonly pattern: string;
  readonly handler: Handler;
}

interface WebSocketRoute {
  readonly pattern: string;
  readonly behavior: WebSocketBehavior<unknown>;
}

class PortableApp implements TemplatedApp {
  private readonly routes: Route[] = [];
  private readonly webSocketRoutes: WebSocketRoute[] = [];
  private readonly sockets = new Set<PortableWebSocket<unknown>>();
  private readonly server: Server;
  private readonly webSockets = new WebSocketServer({
    noServer: true,
    perMessageDeflate: false,
    handleProtocols: () => this.protocol,
  });
  /** The subprotocol of the upgrade in progress, which `ws` reads synchronously. */
  private protocol = '';
  private onConnectionChange: (res: HttpResponse, change: number) => void = () => undefined;
  private readonly idleTimer: Timer;
  /** As with the native library, the close of an upgraded connection is not reported. */
  private readonly upgraded = new WeakSet<Duplex>();

  /** `sharesPort`: whether other threads listen on the same port. */
  constructor(private readonly sharesPort: boolean) {
    this.server = createServer({
      keepAliveTimeout: KEEP_ALIVE_MS,
      headersTimeout: REQUEST_MS,
      requestTimeout: REQUEST_MS,
      connectionsCheckingInterval: IDLE_CHECK_SECONDS * 1_000,
      maxHeaderSize: headBytesMax(),
      noDelay: true,
      IncomingMessage: upgradingOnly((message) => this.webSocketRouteOf(message) !== undefined),
    });
    // Closes a connection that makes no progress for this long, even in mid-request.
    this.server.timeout = KEEP_ALIVE_MS;
    // A client that half-closes (`shutdown`, `nc -N`) still expects the response.
    Object.assign(this.server, { httpAllowHalfOpen: true });
    this.server.on('connection', (socket: Socket) => {
      const noResponse = undefined as unknown as HttpResponse;
      this.onConnectionChange(noResponse, 1);
      socket.once('close', () => {
        if (!this.upgraded.has(socket)) this.onConnectionChange(noResponse, -1);
      });
    });
    this.server.on('request', (message, response) => this.serve(message, response));
    this.server.on('upgrade', (message, socket, head) => this.serveUpgrade(message, socket, head));
    this.idleTimer = repeat(systemClock, IDLE_CHECK_SECONDS * 1_000, () => {
      for (const socket of this.sockets) socket.tick(IDLE_CHECK_SECONDS);
    });
  }

  get = this.adder('get');
  post = this.adder('post');
  put = this.adder('put');
  patch = this.adder('patch');
  del = this.adder('delete');
  head = this.adder('head');
  options = this.adder('options');
  any = this.adder('');

  ws<Data>(pattern: string, behavior: WebSocketBehavior<Data>): this {
    this.webSocketRoutes.push({ pattern, behavior: behavior as WebSocketBehavior<unknown> });
    return this;
  }

  filter(onConnectionChange: (res: HttpResponse, change: number) => void): this {
    this.onConnectionChange = onConnectionChange;
    return this;
  }

  listen(host: string, port: number, listening: (socket: ListenSocket | false) => void): void {
    const finish = (socket: ListenSocket | false): void => {
      this.server.off('error', onError).off('listening', onListening);
      listening(socket);
    };
    const onError = (): void => finish(false);
    const onListening = (): void => finish(this.server);
    this.server.on('error', onError).on('listening', onListening);
    // Node 20's type definitions lack `reusePort`.
    const address: object = { host, port, reusePort: this.sharesPort };
    this.server.listen(address);
  }

  close(): void {
    this.idleTimer.cancel();
    for (const socket of this.webSockets.clients) socket.terminate();
    this.server.close();
    this.server.closeAllConnections();
  }

  /** Sorts the longest pattern first, and a specific method before `any`. */
  private adder(method: string): (pattern: string, handler: Handler) => this {
    return (pattern, handler) => {
      this.routes.push({ method, pattern, handler });
      this.routes.sort(
        (one, other) =>
          other.pattern.length - one.pattern.length || other.method.length - one.method.length,
      );
      return this;
    };
  }

  private serve(message: IncomingMessage, response: ServerResponse): void {
    const req = new PortableRequest(message);
    const res = new PortableResponse(message, response);
    const path = req.getUrl();
    const method = req.getMethod();
    const isMatch = (route: Route): boolean =>
      (route.method === '' || route.method === method) && matches(route.pattern, path);
    const route = this.routes.find(isMatch);
    if (route === undefined) res.close();
    else route.handler(res, req);
  }

  private webSocketRouteOf(message: IncomingMessage): WebSocketRoute | undefined {
    if (message.method !== 'GET') return undefined;
    const path = new PortableRequest(message).getUrl();
    return this.webSocketRoutes.find(({ pattern }) => matches(pattern, path));
  }

  private serveUpgrade(message: IncomingMessage, socket: Duplex, head: Buffer): void {
    // Node has removed its own listeners.
    for (const event of ['error', 'timeout']) socket.on(event, () => socket.destroy());
    const webSocketRoute = this.webSocketRouteOf(message);
    const response = new ServerResponse(message);
    if (webSocketRoute === undefined || !assignIfFree(response, socket as Socket)) {
      socket.destroy();
      return;
    }
    response.shouldKeepAlive = false;
    response.once('finish', () => socket.end());
    const req = new PortableRequest(message);
    const upgrade: Upgrade = (data, protocol) => {
      response.detachSocket(socket as Socket);
      this.upgraded.add(socket);
      this.open(webSocketRoute.behavior, { message, socket, head }, data, protocol);
    };
    webSocketRoute.behavior.upgrade(new PortableResponse(message, response, upgrade), req, {});
  }

  private open(
    behavior: WebSocketBehavior<unknown>,
    { message, socket, head }: { message: IncomingMessage; socket: Duplex; head: Buffer },
    data: unknown,
    protocol: string,
  ): void {
    this.protocol = protocol;
    this.webSockets.options.maxPayload = behavior.maxPayloadLength;
    this.webSockets.handleUpgrade(message, socket, head, (webSocket) => {
      const opened = new PortableWebSocket(webSocket, behavior, data);
      this.sockets.add(opened);
      webSocket.once('close', () => this.sockets.delete(opened));
      socket.on('drain', () => behavior.drain(opened));
      behavior.open(opened);
    });
  }
}

/** Fails if the client did not wait for its previous response, which still owns the socket. */
function assignIfFree(response: ServerResponse, socket: Socket): boolean {
  try {
    response.assignSocket(socket);
    return true;
  } catch {
    return false;
  }
}

function matches(pattern: string, path: string): boolean {
  return pattern.endsWith('/*') ? path.startsWith(pattern.slice(0, -1)) : path === pattern;
}

export function portableLibrary(sharesPort: boolean): FrontLibrary {
  return {
    kind: 'portable',
    App: () => new PortableApp(sharesPort),
    portOf: (socket) => ((socket as Server).address() as AddressInfo).port,
    // `http.Server.close` would also close idle connections, on which a request may be in transit.
    stopListening: (socket) => void NetServer.prototype.close.call(socket),
  };
}
