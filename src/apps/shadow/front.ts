/** The HTTP server of `halo-shadow`: its routes on the pipeline that all Halos programs share. */

import { limiter } from '#actors/limiter/contract.js';
import { adminAuthenticator } from '#http/callers/authenticators.js';
import { type AdminToken, AdminTokens } from '#http/callers/authorization.js';
import { idle } from '#http/front/drain.js';
import type { CreateHttpServer, HttpServer } from '#http/front/http-server.js';
import { LoadShedding } from '#http/front/load-shedding.js';
import { serverHost } from '#http/front/server-host.js';
import { FrontMetrics, type FrontSnapshot } from '#http/metrics/front-metrics.js';
import { catalogOf } from '#http/problems/catalog.js';
import { ClientAddresses } from '#http/request/client-address.js';
import { RequestIds } from '#http/request/request-id.js';
import type { ExchangeHost } from '#http/routes/exchange.js';
import { probeRoutes, type Readiness } from '#http/routes/probe-routes.js';
import type { Route, RouteContext } from '#http/routes/route.js';
import { RouteServer } from '#http/routes/route-server.js';
import type { FrontActors } from '#runtime/actors/front-actors.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import type { Clock } from '#runtime/time/clock.js';

/** Without an update for this long, the main thread is stuck and the readiness state is stale. */
const UPDATE_AGE_MAX_MS = 3_000;

export interface ShadowFrontOptions {
  readonly host: string;
  readonly port: number;
  readonly createServer: CreateHttpServer;
  readonly actors: FrontActors;
  readonly routes: readonly Route[];
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Call in this order: `listen`, `drain`, `close`. */
export class ShadowFront {
  private readonly http: HttpServer;
  private readonly metrics = new FrontMetrics();
  private readonly host: ExchangeHost & { draining: boolean; closesConnections: boolean };
  private readonly routes: readonly Route[];
  private tokens = new AdminTokens([]);
  private readiness: Readiness = { ready: false, reasons: ['starting'] };
  private updatedAtMs: number;
  private isClosed = false;

  constructor(private readonly options: ShadowFrontOptions) {
    const { createServer, actors, clock, random, log } = options;
    const { metrics } = this;
    const requestIds = new RequestIds(random);
    this.updatedAtMs = clock.monotonicMs();
    const sendAsks = (): void => actors.sendNow();
    this.routes = [...options.routes, ...probeRoutes];
    this.host = {
      metrics,
      log,
      clock,
      requestIds,
      logAllowed: false,
      draining: false,
      closesConnections: false,
      shedding: new LoadShedding({ metrics, log, clock, requestIds, sendAsks }),
      addresses: new ClientAddresses([]),
      catalog: catalogOf(this.routes),
    };
    this.http = createServer(serverHost(this.host));
    this.register();
  }

  async listen(): Promise<void> {
    const { host, port } = this.options;
    const bound = await this.http.listen(host, port);
    if (bound === undefined) throw new Error(`cannot listen on ${host}:${port}`);
  }

  /**
   * Stops accepting connections. Resolves when all requests have completed, or after `withinMs`.
   */
  async drain(withinMs: number): Promise<void> {
    this.http.stopListening();
    this.host.draining = true;
    this.host.closesConnections = true;
    await idle(this.metrics, this.options.clock, withinMs);
  }

  /** Closes every connection immediately. Idempotent. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.http.close();
  }

  update(readiness: Readiness, tokens: readonly AdminToken[]): void {
    this.updatedAtMs = this.options.clock.monotonicMs();
    this.readiness = readiness;
    this.tokens = new AdminTokens(tokens);
  }

  snapshot(): FrontSnapshot {
    return this.metrics.snapshot();
  }

  private currentReadiness(): Readiness {
    const ageMs = this.options.clock.monotonicMs() - this.updatedAtMs;
    if (ageMs <= UPDATE_AGE_MAX_MS) return this.readiness;
    return { ready: false, reasons: ['the main thread is not responding'] };
  }

  private register(): void {
    const { actors, clock, random, log } = this.options;
    const context = {
      ask: actors.ask,
      clock,
      random,
      log,
      readiness: () => this.currentReadiness(),
    };
    const server = new RouteServer({
      routes: this.routes,
      host: this.host,
      // These routes use none of the control plane's other context members.
      context: context as unknown as RouteContext,
      bearers: { admin: adminAuthenticator(() => this.tokens) },
      // Unused: jobs are deduplicated by their ID, not by `Idempotency-Key`.
      hmacKey: Buffer.from(random.bytes(32)),
      failures: actors.ask(limiter),
    });
    this.http.route('/*', (request) => server.serve(request));
  }
}
