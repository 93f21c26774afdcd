/**
 * The HTTP server for model and MCP calls. It gives each request an ID, runs its route's handler,
 * sends a thrown `Rejection` as an error response, serves `/healthz` and `/readyz`, and drains at
 * shutdown.
 */

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { ListenAddress } from '#command-line/options/option-values.js';
import { ConnectionWatch } from '#http/front/connection-watch.js';
import { mergeTinyChunks } from '#http/front/merge-chunks.js';
import type { Dialect } from '#pricing/usage.js';
import { describe } from '#runtime/failure.js';
import { freeBuffer } from '#runtime/free-buffer.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import { type Clock, delay } from '#runtime/time/clock.js';
import { type ErrorCode, Rejection } from '../errors.js';
import { listenOn } from './listen.js';
import { forCaller, IdentifiedResponse, newRequestId } from './request-id.js';
import { sendError, sendJson } from './respond.js';
import { CONNECTION_TIMEOUTS, KEEP_ALIVE_MS } from './timeouts.js';

/** An agent token of 6 KB may come in two headers. */
const HEADER_BYTES_MAX = 32 * 1024;
const IDLE_POLL_MS = 20;

/** Resolves when the call has ended and is recorded. A thrown `Rejection` is sent to the client. */
export type Handler = (request: IncomingMessage, response: ServerResponse) => Promise<void>;

export interface ListenerOptions {
  /** The handlers by method and path, such as `GET /v1/models`. */
  readonly routes: ReadonlyMap<string, Handler>;
  /** Awaited before a request without a route is rejected. */
  readonly onUnrouted: (request: IncomingMessage, path: string) => Promise<void>;
  /** Why the gateway should get no traffic; empty if it is ready. */
  readonly notReady: () => readonly string[];
  /** Where users reach the Halos server. */
  readonly serverUrl: () => string;
  readonly onRejected: (code: ErrorCode) => void;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Call `listen`, then `drain`, then `close`. */
export class Listener {
  private readonly server = createServer({
    keepAliveTimeout: KEEP_ALIVE_MS,
    maxHeaderSize: HEADER_BYTES_MAX,
    ServerResponse: IdentifiedResponse as typeof ServerResponse,
  });
  private readonly watch = new ConnectionWatch(this.server, CONNECTION_TIMEOUTS);
  /** Handlers that are running, plus responses that are not yet flushed. */
  private busy = 0;
  private isDraining = false;

  constructor(private readonly options: ListenerOptions) {
    const serve: Handler = (request, response) => this.serve(request, response);
    // Handling `checkContinue` stops Node from sending `100 Continue` before authentication.
    this.server.on('request', serve).on('checkContinue', serve);
    // Node would answer another expectation itself, before the body and without our timeouts.
    this.server.on('checkExpectation', serve);
  }

  /** Starts listening, and resolves with the URL. */
  listen(address: ListenAddress): Promise<string> {
    return listenOn(this.server, address, 'listen', this.options.log);
  }

  /** Stops accepting connections. Resolves when all calls have ended, or after `withinMs`. */
  async drain(withinMs: number): Promise<void> {
    const { clock } = this.options;
    if (!this.isDraining) this.server.close();
    this.isDraining = true;
    const untilMs = clock.monotonicMs() + withinMs;
    while (this.busy > 0 && clock.monotonicMs() < untilMs) await delay(clock, IDLE_POLL_MS);
  }

  close(): void {
    this.server.close();
    this.watch.cutAll();
  }

  private async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    this.watch.began(response);
    mergeTinyChunks(request);
    const identified = response as IdentifiedResponse;
    identified.requestId = newRequestId(this.options.random);
    identified.serverUrl = this.options.serverUrl();
    const url = request.url ?? '';
    const queryAt = url.indexOf('?');
    const path = queryAt < 0 ? url : url.slice(0, queryAt);
    const { routes } = this.options;
    const key = `${request.method} ${path}`;
    const handler = routes.get(key) ?? routes.get(key.replace(/^(GET \/v1\/models\/).+/, '$1*'));
    if (this.isDraining) response.shouldKeepAlive = false;
    this.busy += 1;
    try {
      if (handler === undefined) {
        await this.options.onUnrouted(request, path);
        this.probe(request, response, path);
      } else {
        await handler(request, response);
      }
    } catch (error) {
      const rejection = this.rejectionFor(error);
      this.options.onRejected(rejection.code);
      // Node would discard the rest of the body too, but leave each chunk as garbage.
      request.on('data', freeBuffer);
      sendError(response, dialectOf(request, path), forCaller(rejection, response));
    }
    if (response.writableFinished || response.destroyed || response.socket === null) {
      this.busy -= 1;
      return;
    }
    response.once('close', () => {
      this.busy -= 1;
    });
  }

  /** Serves the health probes, and throws a `Rejection` for any other request without a route. */
  private probe(
    { method, headers }: IncomingMessage,
    response: ServerResponse,
    path: string,
  ): void {
    const isRead = method === 'GET' || method === 'HEAD';
    if (isRead && path === '/healthz') {
      sendJson(response, 200, { status: 'ok' });
    } else if (isRead && path === '/readyz') {
      const reasons = this.isDraining ? ['shutting down'] : this.options.notReady();
      if (reasons.length === 0) sendJson(response, 200, { status: 'ready' });
      else sendJson(response, 503, { code: 'not_ready', reasons }, { 'retry-after': '1' });
    } else if ('sec-websocket-key' in headers || headers.upgrade?.toLowerCase() === 'websocket') {
      // A reverse proxy may have removed `Upgrade`.
      const message = 'The gateway does not support WebSocket mode. Have the client use HTTP.';
      throw new Rejection('websocket_unsupported', message);
    } else {
      const known = [...this.options.routes.keys()].filter((key) => !key.endsWith('/')).join(', ');
      const asked = `${method} ${path.slice(0, 100)}`;
      throw new Rejection(
        'route_not_found',
        `No route for ${asked}. The gateway serves: ${known}.`,
      );
    }
  }

  private rejectionFor(error: unknown): Rejection {
    if (error instanceof Rejection) return error;
    this.options.log.error({ error: describe(error) }, 'Unexpected error in a call.');
    return new Rejection('internal_error', 'Unexpected error; see the gateway’s log.');
  }
}

function dialectOf({ headers }: IncomingMessage, path: string): Dialect {
  const isAnthropic = /^(\/v1)?\/messages/.test(path) || 'anthropic-version' in headers;
  return isAnthropic ? 'anthropic' : 'openai';
}
