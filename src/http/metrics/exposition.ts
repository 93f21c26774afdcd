/** Serves `/metrics` for all threads, in the Prometheus text format, on a separate listener. */
import type { RequestListener, Server, ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import { createServer } from '#runtime/node-http.js';
import { type ConnectionTimeouts, ConnectionWatch } from '../front/connection-watch.js';
import type { MetricsSnapshot } from './text-format.js';

/** Collects the figures for one scrape. If it rejects, the scrape gets 503. */
export type CollectMetrics = () => Promise<MetricsSnapshot> | MetricsSnapshot;

/** The timeout for receiving a request, which is normally one packet. */
const REQUEST_MAX_MS = 10_000;
const TIMEOUTS: ConnectionTimeouts = {
  receivingMs: REQUEST_MAX_MS,
  bodyBytesMin: Number.POSITIVE_INFINITY,
  sendingMs: REQUEST_MAX_MS,
};

export class MetricsListener {
  private constructor(
    private readonly server: Server,
    readonly port: number,
    readonly url: string,
  ) {}

  /** Starts listening, or rejects if the port cannot be bound. Port 0 selects a free one. */
  static open(
    { host, port }: { readonly host: string; readonly port: number },
    collect: CollectMetrics,
    log: Log,
  ): Promise<MetricsListener> {
    const server = createServer();
    const watch = new ConnectionWatch(server, TIMEOUTS);
    const scrape = scrapeHandler(collect, log);
    const serve: RequestListener = (request, response) => {
      watch.began(response);
      scrape(request, response);
    };
    server.on('request', serve).on('checkExpectation', serve);
    return new Promise((resolve, reject) => {
      server.once('error', reject);
      server.listen(port, host, () => {
        server.removeListener('error', reject);
        server.on('error', (error) => {
          log.error({ error: describe(error) }, 'The metrics listener failed.');
        });
        const address = server.address() as AddressInfo;
        const name = address.family === 'IPv6' ? `[${address.address}]` : address.address;
        const url = `http://${name}:${address.port}`;
        resolve(new MetricsListener(server, address.port, url));
      });
    });
  }

  /** Stops listening, and closes the open connections. */
  close(): Promise<void> {
    return new Promise((closed) => {
      this.server.close(() => closed());
      this.server.closeAllConnections();
    });
  }
}

/**
 * Builds the handler of scrapes, which responds only after the request's body. Most clients read
 * the response only then, and after an offer to upgrade, Node would drop a next request that
 * arrives together with the body's end.
 */
function scrapeHandler(collect: CollectMetrics, log: Log): RequestListener {
  const respond: RequestListener = (request, response) => {
    const path = request.url?.split('?')[0];
    if (path !== '/metrics' && path !== '/') {
      response.writeHead(404).end();
      return;
    }
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      response.writeHead(405, { allow: 'GET, HEAD' }).end();
      return;
    }
    // Node still delivers pipelined scrapes that it had read before their connection was closed.
    if (request.socket.destroyed) return;
    sendMetrics(response, collect).catch((error: unknown) => {
      log.error({ error: describe(error) }, 'Failed to collect metrics.');
      response.writeHead(503, { 'retry-after': '1' }).end();
    });
  };
  return (request, response) => request.resume().once('end', () => respond(request, response));
}

async function sendMetrics(response: ServerResponse, collect: CollectMetrics): Promise<void> {
  const { METRICS_TYPE, renderMetrics } = await import('./text-format.js');
  const text = await renderMetrics(await collect());
  // With a length, an HTTP/1.0 client can also tell a cut scrape from a whole one.
  const headers = { 'content-type': METRICS_TYPE, 'content-length': Buffer.byteLength(text) };
  response.writeHead(200, headers).end(text);
}
