/**
 * The HTTP server of one thread: it turns requests into actor calls, and owns only sockets and
 * caches. It serves three things on one port: the route table, forward authentication for proxies,
 * and the WebSocket connections of gateways (`push`). The thread must not exit while its server is
 * open.
 */

import { agents } from '#actors/agents/contract.js';
import { AgentCredentials, agentAuthenticatingActor } from '#actors/agents/http/authentication.js';
import { agentAuthenticator } from '#actors/agents/http/bearer.js';
import { DeviceCredentials } from '#actors/devices/authentication.js';
import { devices } from '#actors/devices/contract.js';
import { scimRoutes } from '#actors/directory/scim/http/routes.js';
import { TokenHolders } from '#actors/directory/token-holders.js';
import { COMPLIANT_DEVICE_PATHS } from '#actors/fleet/authentication-route.js';
import { fleet } from '#actors/fleet/contract.js';
import { gateways } from '#actors/gateways/contract.js';
import type { PushSnapshot } from '#actors/gateways/push/counts.js';
import { PushServer } from '#actors/gateways/push/push-server.js';
import { limiter } from '#actors/limiter/contract.js';
import { SessionCredentials } from '#actors/sessions/authentication.js';
import { callerIn } from '#actors/sessions/caller.js';
import { sessions } from '#actors/sessions/contract.js';
import { sessionProblems } from '#actors/sessions/problems.js';
import {
  adminAuthenticator,
  scimAuthenticator,
  usageAuthenticator,
} from '#http/callers/authenticators.js';
import { type AdminToken, AdminTokens } from '#http/callers/authorization.js';
import { GatewayCallers } from '#http/callers/gateway-callers.js';
import { UserCallers } from '#http/callers/user-callers.js';
import { ForwardAuth } from '#http/forward-auth/forward-auth.js';
import { CachedClock } from '#http/front/cached-clock.js';
import {
  type ConnectionCounts,
  ConnectionLimit,
  CROWDED_SHARE,
} from '#http/front/connection-limit.js';
import { idle } from '#http/front/drain.js';
import type { CreateHttpServer, HttpServer } from '#http/front/http-server.js';
import { LoadShedding } from '#http/front/load-shedding.js';
import { serverHost } from '#http/front/server-host.js';
import { StallWatch } from '#http/front/stall-watch.js';
import { FrontMetrics, type FrontSnapshot } from '#http/metrics/front-metrics.js';
import { catalogOf } from '#http/problems/catalog.js';
import { errorsPage } from '#http/problems/errors-page.js';
import { ClientAddresses } from '#http/request/client-address.js';
import { RequestIds } from '#http/request/request-id.js';
import { fixedBody } from '#http/response/entity-tag.js';
import type { ExchangeHost } from '#http/routes/exchange.js';
import { openApiDocument } from '#http/routes/openapi.js';
import type { Readiness } from '#http/routes/probe-routes.js';
import type { Route } from '#http/routes/route.js';
import { RouteServer } from '#http/routes/route-server.js';
import type { ForgetCredentials } from '#identity/auth-cache.js';
import { errorReporter } from './admissions/error-reports.js';
import { hookAuthenticator } from './agent-sign-in/hook-authenticator.js';
import { deviceAuthenticator } from './device-authenticator.js';
import { createModuleServices, type ModuleServices } from './module-services.js';
import { awaitedProblemOf } from './policy/policy-gate.js';
import { AUTHENTICATIONS } from './routes.js';
import type { FrontOptions, FrontServices } from './services.js';
import { shedsConnections } from './shed-connections.js';
import type { KnownTokens } from './token-files.js';
import { usageCallerOf } from './usage-callers.js';

export type ThreadSnapshot = FrontSnapshot & {
  readonly connections: ConnectionCounts;
  readonly push: PushSnapshot;
};

type AnyForwardAuth = Pick<
  ForwardAuth<never, never>,
  'register' | 'start' | 'stop' | 'onBroadcast'
>;

type State = 'new' | 'listening' | 'not-accepting' | 'closed';

/**
 * One per HTTP thread. Call in this order: `listen`, `stopAccepting`, `drain`, `close`. The main
 * thread passes in readiness and tokens through the setters. `register` connects the three kinds of
 * traffic to the socket server.
 */
export class FrontServer {
  private readonly http: HttpServer;
  private readonly metrics = new FrontMetrics();
  /** What every request needs, whatever its route: metrics, log, request IDs and load shedding. */
  private readonly host: ExchangeHost;
  private readonly connectionLimit: ConnectionLimit;
  private readonly stalls: StallWatch;
  private isDraining = false;
  /**
   * Set while readiness calls for responses to close their connections, so that clients move on.
   */
  private isShedding = false;
  private readonly push: PushServer;
  /** Keyed by the name of the authenticating actor. */
  private readonly forwardAuths: ReadonlyMap<string, AnyForwardAuth>;
  private readonly modules: ModuleServices;
  private state: State = 'new';
  private port = 0;
  private adminTokens: AdminTokens;
  /** The tokens of SCIM clients. */
  private directoryTokens: AdminTokens;
  /** Checks whether the user who holds an admin token is killed or deprovisioned. */
  private readonly holders: TokenHolders;
  private readiness: Readiness = { ready: false, reasons: ['starting'] };

  /** Throws if `trustedProxies` contains an invalid address. */
  constructor(
    private readonly options: FrontOptions,
    private readonly services: FrontServices,
    createServer: CreateHttpServer,
    private readonly routes: readonly Route[],
  ) {
    this.adminTokens = new AdminTokens(options.adminTokens);
    this.directoryTokens = new AdminTokens(options.directoryTokens);
    this.holders = new TokenHolders(services.ask, services.clock);
    this.stalls = new StallWatch(services.clock);
    const { metrics } = this;
    const { log, clock } = services;
    const sendAsks = (): void => services.sendAsks();
    const requestIds = new RequestIds(services.random);
    const { connectionsMax = Number.POSITIVE_INFINITY } = options;
    const connectionLimit = new ConnectionLimit(
      {
        clock,
        log,
        open: () => this.connections,
        stop: () => this.http.stopListening(),
        resume: () => this.resume(),
      },
      connectionsMax,
    );
    this.connectionLimit = connectionLimit;
    const isShedding = (): boolean => this.isShedding;
    const isDraining = (): boolean => this.isDraining;
    this.host = {
      metrics,
      log,
      clock,
      requestIds,
      logAllowed: options.logAllowed === true,
      shedding: new LoadShedding({ metrics, log, clock, requestIds, sendAsks }),
      addresses: new ClientAddresses(options.trustedProxies),
      catalog: catalogOf([...routes, ...scimRoutes, ...AUTHENTICATIONS]),
      get draining() {
        return isDraining();
      },
      get closesConnections() {
        return isDraining() || isShedding() || connectionLimit.isCrowded;
      },
    };
    this.http = createServer(serverHost(this.host, () => connectionLimit.opened()));
    const { ask, random } = services;
    this.push = new PushServer({
      host: this.host,
      ask,
      random,
      failures: ask(limiter),
      streamsMax: connectionsMax * CROWDED_SHARE,
      threads: options.threads ?? 1,
    });
    this.modules = createModuleServices({ ...options.modules, ...services });
    this.forwardAuths = this.openForwardAuths();
    this.register();
  }

  private openForwardAuths(): ReadonlyMap<string, AnyForwardAuth> {
    const { ask, clock } = this.services;
    const shared = { exchanges: this.host, failures: ask(limiter), clock: new CachedClock(clock) };
    const cookies = new SessionCredentials(this.options.publicUrl ?? undefined);
    const agentActor = agentAuthenticatingActor(this.modules.agentTokens.keys, ask(agents));
    return new Map<string, AnyForwardAuth>([
      [devices.name, new ForwardAuth(ask(devices), new DeviceCredentials(), shared)],
      [sessions.name, new ForwardAuth(ask(sessions), cookies, shared)],
      [agents.name, new ForwardAuth(agentActor, new AgentCredentials(), shared)],
      [
        fleet.name,
        new ForwardAuth(ask(fleet), new DeviceCredentials(COMPLIANT_DEVICE_PATHS), shared),
      ],
    ]);
  }

  /** Resolves with the port, or rejects if it cannot be bound. Call it only once. */
  async listen(): Promise<{ port: number }> {
    if (this.state !== 'new') throw new Error('listen() was called before');
    this.state = 'listening';
    const { host } = this.options;
    const port = await this.http.listen(host, this.options.port);
    if (port === undefined) throw new Error(`cannot listen on ${host}:${this.options.port}`);
    this.port = port;
    this.stalls.start();
    this.push.start();
    for (const forwardAuth of this.forwardAuths.values()) forwardAuth.start();
    return { port };
  }

  /** Listens again after a pause, unless shutdown has begun. */
  private async resume(): Promise<boolean> {
    if (this.state !== 'listening') return false;
    const port = await this.http.listen(this.options.host, this.port);
    if (this.state !== 'listening') this.http.stopListening();
    return port !== undefined;
  }

  /** Stops listening. Existing connections are still served. Idempotent. */
  stopAccepting(): void {
    if (this.state === 'listening') this.state = 'not-accepting';
    this.connectionLimit.close();
    this.http.stopListening();
  }

  /**
   * Closes the WebSocket connections, and makes every further response close its connection.
   * Resolves after `deadlineMs`, or earlier once no request is in flight and the remaining
   * connections are idle (a client may have sent a request before it learned of the shutdown).
   */
  async drain(deadlineMs: number): Promise<void> {
    this.isDraining = true;
    await this.push.end();
    await idle(this.metrics, this.services.clock, deadlineMs);
    await this.modules.stopCounter.flush();
  }

  /** Closes every connection immediately. Idempotent, and safe before `listen`. */
  close(): void {
    if (this.state === 'closed') return;
    this.stopAccepting();
    this.state = 'closed';
    this.stalls.stop();
    this.push.stop();
    for (const forwardAuth of this.forwardAuths.values()) forwardAuth.stop();
    this.http.close();
  }

  setReadiness(readiness: Readiness): void {
    this.readiness = readiness;
    this.isShedding = shedsConnections(readiness);
  }

  setTokens({ adminTokens, directoryTokens }: KnownTokens): void {
    this.adminTokens = new AdminTokens(adminTokens);
    this.directoryTokens = new AdminTokens(directoryTokens);
    this.holders.refresh(adminTokens);
  }

  /** The admin tokens of the token file. */
  listedTokens(): readonly AdminToken[] {
    return this.adminTokens.all.filter(({ isInternal }) => !isInternal);
  }

  private async isAdminToken(digest: string): Promise<boolean> {
    const token = this.adminTokens.all.find((one) => one.digest === digest);
    if (token === undefined || (token.role ?? 'admin') !== 'admin') return false;
    return token.holder === undefined || !(await this.holders.blockOf(token.holder));
  }

  /** Plain data for the main thread, which renders the metrics of all threads. */
  snapshot(): ThreadSnapshot {
    const { pauses, max } = this.connectionLimit;
    const connections = { open: this.connections, max, pauses };
    return { ...this.metrics.snapshot(), connections, push: this.push.snapshot() };
  }

  /** Handles an actor's broadcast, which arrives in order with that actor's responses. */
  onBroadcast(actor: string, message: unknown): void {
    const forwardAuth = this.forwardAuths.get(actor);
    if (forwardAuth === undefined) this.push.onBroadcast(actor, message);
    else forwardAuth.onBroadcast(message as ForgetCredentials);
  }

  /** Includes WebSocket connections. */
  private get connections(): number {
    return this.metrics.connections + this.push.size;
  }

  private register(): void {
    const { services, options } = this;
    this.push.register(this.http);
    for (const forwardAuth of this.forwardAuths.values()) forwardAuth.register(this.http);
    const served = { routes: this.routes, authentications: AUTHENTICATIONS };
    const server = new RouteServer({
      routes: [...this.routes, ...scimRoutes],
      host: this.host,
      refOf: services.refOf,
      context: {
        ...this.modules,
        ask: services.ask,
        isAdminToken: (digest) => this.isAdminToken(digest),
        adminTokens: () => this.listedTokens(),
        settings: services.settings,
        reportOf: errorReporter(this.host, services.ask(limiter)),
        killList: () => this.push.killList(),
        status: () => services.status(),
        publicUrl: options.publicUrl ?? undefined,
        policyDir: options.policyDir,
        dailyBackups: options.dailyBackups,
        clock: services.clock,
        random: services.random,
        log: services.log,
        readiness: () => this.readiness,
        errorsPage: fixedBody(() => errorsPage(this.host.catalog)),
        openApi: fixedBody(() => JSON.stringify(openApiDocument(served, options.version))),
      },
      hmacKey: Buffer.from(options.hmacKey),
      bearers: {
        admin: {
          ...adminAuthenticator(() => this.adminTokens),
          confirm: (caller, route) => this.holders.confirm(caller, route),
        },
        scim: scimAuthenticator(() => this.directoryTokens),
        usage: usageAuthenticator((token) => usageCallerOf(services.ask, token)),
        agent: agentAuthenticator(this.modules.agentTokens),
        device: deviceAuthenticator(services.ask),
        hook: hookAuthenticator(services.ask),
        gateway: new GatewayCallers((digest, sink) =>
          services.ask(gateways).authenticate(digest, sink),
        ),
      },
      sessions: new UserCallers(
        {
          ask: (secretDigest, sink, isBackground) =>
            services
              .ask(sessions)
              [isBackground ? 'authenticatePoll' : 'authenticate'](secretDigest, sink),
          parseCaller: callerIn,
          sessionOver: sessionProblems.session_over,
        },
        options.publicUrl ?? undefined,
        services.clock,
      ),
      failures: services.ask(limiter),
      stalls: this.stalls,
      gate: (route) => (services.settings.isAwaited ? awaitedProblemOf(route) : undefined),
    });
    this.http.route('/api/*', (request) => server.serveApi(request));
    this.http.route('/*', (request) => server.serve(request));
  }
}
