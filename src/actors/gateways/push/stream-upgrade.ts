/**
 * Accepts a gateway's WebSocket connection to the kill list: parse the request, catch up with the
 * list, authenticate, and upgrade. This order registers the connection under its token in the same
 * event-loop iteration that validated the token, so a later revocation finds it.
 */

import { PROCESS_HEADER, PROCESS_HEADER_LENGTH_MAX } from '#client/process/process-header.js';
import { bearerCredential } from '#http/callers/authorization.js';
import {
  countFailure,
  type FailureCounter,
  failureClassOf,
  TokenUnknown,
} from '#http/callers/failed-attempts.js';
import type { UpgradeRequest } from '#http/front/http-server.js';
import { HttpProblem } from '#http/problems/problem-details.js';
import { httpProblems } from '#http/problems/problems.js';
import { decodedQuery } from '#http/request/url.js';
import { Exchange, type ExchangeHost, problemOf } from '#http/routes/exchange.js';
import { fieldProblem } from '#http/schema/validation.js';
import { digestOf } from '#identity/secrets.js';
import { describe, isFailure, toError } from '#runtime/failure.js';
import { problemError } from '#runtime/problem.js';
import { isStale } from '#runtime/streams/freshness.js';
import type { GatewaysClient } from '../contract.js';
import { parseSince, requestsSubprotocol, SUBPROTOCOL } from './frames.js';
import type { KillListFeed } from './kill-list-feed.js';
import { PushConnection } from './kill-stream.js';
import type { PushConnections } from './kill-streams.js';
import { STREAM_PATH } from './routes.js';

/**
 * Connections per token and HTTP thread. A hundred gateway processes can share a token, but a
 * leaked token cannot exhaust a thread's sockets.
 */
export const STREAMS_PER_TOKEN_MAX = 100;
/** Connections per HTTP thread: five times the load-tested number, and well within memory. */
export const STREAMS_MAX = 50_000;

export interface UpgradeServices {
  readonly host: ExchangeHost;
  readonly feed: KillListFeed;
  readonly streams: PushConnections;
  readonly gateways: GatewaysClient;
  readonly failures: FailureCounter;
  /** True while the list is stale or the server is shutting down. */
  readonly isRejecting: () => boolean;
  /** Maximum connections on this HTTP thread. Default: `STREAMS_MAX`. */
  readonly streamsMax?: number;
}

export class WebSocketUpgrade {
  /** Upgrades that have not opened yet. They already count toward the connection limits. */
  private readonly pending = new Set<PushConnection>();
  private readonly pendingByCredential = new Map<string, number>();

  constructor(private readonly services: UpgradeServices) {}

  serve(request: UpgradeRequest<PushConnection>): void {
    const exchange = new Exchange(this.services.host, request);
    exchange.template = STREAM_PATH;
    void this.begin(exchange, request);
  }

  /** Call when a connection has opened or closed. */
  settled(stream: PushConnection): void {
    if (this.pending.delete(stream)) this.countPending(stream.credential, -1);
  }

  private countPending(credential: string, change: number): void {
    const count = (this.pendingByCredential.get(credential) ?? 0) + change;
    if (count === 0) this.pendingByCredential.delete(credential);
    else this.pendingByCredential.set(credential, count);
  }

  /** Runs the upgrade's steps. It never rejects: a failure becomes an error response. */
  private async begin(exchange: Exchange, request: UpgradeRequest<PushConnection>): Promise<void> {
    try {
      const since = parseHandshake(exchange, request.canUpgrade);
      const credential = bearerCredential(exchange.header('authorization') ?? '');
      if (credential === undefined) throw new HttpProblem(httpProblems.credential_missing);
      const identity = exchange.header(PROCESS_HEADER)?.slice(0, PROCESS_HEADER_LENGTH_MAX);
      this.checkOpen();
      await this.services.feed.caughtUp();
      if (exchange.hasEnded) return;
      const digest = digestOf(credential);
      this.services.gateways.authenticate(digest, {
        answered: (answer, freshSinceMs) => {
          const gateway = this.authorize(exchange, answer, freshSinceMs, digest);
          if (gateway === undefined) return;
          const stream = new PushConnection(gateway, digest, since, identity);
          exchange.markUpgraded();
          this.pending.add(stream);
          this.countPending(digest, 1);
          request.upgrade(stream);
        },
      });
    } catch (error) {
      this.reject(exchange, error);
    }
  }

  private checkOpen(): void {
    const { streams, isRejecting, streamsMax = STREAMS_MAX } = this.services;
    if (isRejecting())
      throw problemError(httpProblems.store_unavailable, 'The kill list is stale.');
    if (streams.size + this.pending.size >= Math.min(streamsMax, STREAMS_MAX))
      throw problemError(httpProblems.overloaded, 'Too many WebSocket connections.');
  }

  /** Returns the gateway ID, or undefined if the request was rejected or the client left. */
  private authorize(
    exchange: Exchange,
    answer: unknown,
    freshSinceMs: number,
    digest: string,
  ): string | undefined {
    const { host, feed, streams } = this.services;
    if (exchange.hasEnded) return undefined;
    try {
      if (isFailure(answer)) {
        if (answer.failure === httpProblems.token_unknown.code) throw new TokenUnknown('gateway');
        throw toError(answer);
      }
      if (isStale(freshSinceMs, host.clock.monotonicMs())) {
        throw problemError(httpProblems.stale, 'The token was verified too long ago.');
      }
      this.checkOpen();
      if (feed.mirror.position === undefined) {
        throw problemError(httpProblems.store_unavailable, 'The kill list is not fully loaded.');
      }
      const open = streams.gateways.withCredential(digest).size;
      if (open + (this.pendingByCredential.get(digest) ?? 0) >= STREAMS_PER_TOKEN_MAX) {
        throw new HttpProblem(httpProblems.too_many_streams);
      }
      return answer as string;
    } catch (error) {
      this.reject(exchange, error);
      return undefined;
    }
  }

  private reject(exchange: Exchange, error: unknown): void {
    const answer = (response: ReturnType<typeof problemOf>): void => {
      try {
        exchange.reject(response, error);
      } catch (fault) {
        this.services.host.log.error(
          { error: describe(fault) },
          'An error response could not be sent.',
        );
        exchange.request.cut();
      }
    };
    const response = problemOf(error, this.services.host.catalog);
    const failureClass = failureClassOf(response.problem, error);
    if (failureClass === undefined) answer(response);
    else countFailure(this.services.failures, failureClass, exchange.client, response, answer);
  }
}

/** Validates the handshake and returns the client's `since`. Throws `HttpProblem`. */
function parseHandshake(exchange: Exchange, canUpgrade: boolean): PushConnection['since'] {
  if (!canUpgrade) {
    throw new HttpProblem(httpProblems.upgrade_required, {
      detail:
        'Upgrade must be websocket, Connection upgrade without close, Sec-WebSocket-Version 13.',
    });
  }
  if (!requestsSubprotocol(exchange.header('sec-websocket-protocol') ?? '')) {
    throw new HttpProblem(httpProblems.headers_invalid, {
      detail: `Sec-WebSocket-Protocol must include ${SUBPROTOCOL}.`,
    });
  }
  let since: PushConnection['since'];
  for (const [name, value] of decodedQuery(exchange.query)) {
    if (name !== 'since') throw fieldProblem('query', '', 'accepts only `since`');
    // A malformed value is treated like an unknown version: the client gets a snapshot.
    since = parseSince(value);
  }
  return since;
}
