/**
 * Assembles the gateway, the proxy that applies kills, budgets and policies to model calls, MCP
 * tools and egress.
 *
 * Admission, the usage queue, metrics and the listeners last as long as the process. The model and
 * MCP routes depend on the configuration, so each reload builds a new generation of them, and
 * closes the old one when its last call has ended.
 */

import { AdmissionClient } from '#client/admissions/admission-client.js';
import {
  type GatewayProcess,
  openProcess,
  openReleases,
  type Releases,
  type UsageEvent,
} from '#client/gateway.js';
import { ServerCalls } from '#client/transport/server-calls.js';
import type { RunningCalls } from '#client/usage/running-calls.js';
import { whyUnreadable } from '#command-line/files/private-file.js';
import type { ListenAddress } from '#command-line/options/option-values.js';
import { packageVersion } from '#command-line/program/version.js';
import type { MetricFamily } from '#http/metrics/families.js';
import { CodedError } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import type { Random } from '#runtime/random.js';
import { type Clock, delay, systemClock } from '#runtime/time/clock.js';
import { Admission } from './admission/admission.js';
import { REPEATABLE_MS } from './admission/observe-mode.js';
import { CallRecorder, type SpanSink } from './calls/call-recorder.js';
import { CatalogPublisher } from './catalog-publisher.js';
import type { GatewayConfig } from './config/config.js';
import { type Resolver, systemResolver } from './egress/destination.js';
import { EgressProxy } from './egress/egress-proxy.js';
import { Rejection } from './errors.js';
import { GatewaySecrets } from './findings/call-secrets.js';
import { type Handler, Listener } from './http/listener.js';
import { Buffers } from './http/request-body.js';
import type { Limits } from './limits.js';
import { ConnectionClient } from './mcp/connection-client.js';
import { McpRoutes } from './mcp/mcp-routes.js';
import { GatewayMetrics } from './metrics.js';
import { HookWatch, reporter } from './models/coding-agents/hook-watch.js';
import { noteMissingRoute } from './models/missing-routes.js';
import { ModelRoutes } from './models/model-routes.js';
import { ModelState } from './models/model-state.js';
import type { FailingProvider } from './models/providers/provider-health.js';
import { ShadowQueue } from './models/releases/shadow-queue.js';
import { StoredOwners } from './models/request/stored-owners.js';
import { PriceUpdates } from './prices/price-updates.js';

/**
 * After the grace period: time to send error events to aborted calls, then to deliver their usage.
 */
const CUT_MS = 500;
const FLUSH_MS = 2_000;
/** How long `stop` can take beyond its grace period. */
export const STOP_EXTRA_MS = CUT_MS + FLUSH_MS;
/** Clients keep idle tunnels open, so waiting for them would delay every shutdown. */
const TUNNEL_GRACE_MAX_MS = 25_000;

export interface GatewayParts {
  readonly config: GatewayConfig;
  readonly serverUrls: readonly string[];
  /** Reads the gateway token. It is called again if the server rejects the token. */
  readonly token: () => Promise<string>;
  readonly usageDir: string;
  readonly limits: Limits;
  readonly clock: Clock;
  /** Times the admissions, holds and usage sent to the control plane. Default: the system clock. */
  readonly clientClock?: Clock | undefined;
  readonly random: Random;
  readonly log: Log;
  /** Resolves tunnel hosts. Default: the operating system's resolver. */
  readonly resolve?: Resolver | undefined;
  readonly spans?: SpanSink | undefined;
}

/** The routes of one version of the configuration. A replaced one finishes its running calls. */
interface Generation {
  readonly models: ModelRoutes;
  readonly mcp: McpRoutes;
  readonly shadow: ShadowQueue | undefined;
  running: number;
}

/** Stays connected to Halos from construction until `stop`. */
export class Gateway {
  readonly admission: Admission;
  readonly budgets: AdmissionClient;
  readonly process: GatewayProcess;
  /** The background reporters share these, and so one token and one choice of a working server. */
  readonly calls: ServerCalls;
  /** The daily price downloads, which begin only with `prices.start`. */
  readonly prices: PriceUpdates;
  releases: Releases | undefined;
  config: GatewayConfig;
  /** Why a newer configuration is ignored. */
  problem: string | undefined;
  /** Why each unusable key file is ignored. */
  rejectedKeys: readonly string[] = [];
  /** The CONNECT proxy, which accepts nothing until `egress.listen`. */
  readonly egress: EgressProxy;
  private readonly recorder: CallRecorder;
  private readonly buffers: Buffers;
  readonly modelState: ModelState;
  private readonly owners: StoredOwners;
  private readonly secrets: GatewaySecrets;
  private readonly metrics: GatewayMetrics;
  private readonly routes = new Map<string, Handler>();
  private readonly generations = new Set<Generation>();
  private current: Generation | undefined;
  private readonly publisher: CatalogPublisher;
  private url = '';
  private serverUrl = '';
  private readonly listener: Listener;

  constructor(private readonly parts: GatewayParts) {
    const { serverUrls: urls, token, limits, clock, random, log } = parts;
    this.config = parts.config;
    this.prices = new PriceUpdates(parts.config, parts.usageDir, clock, log);
    this.modelState = new ModelState(clock);
    const calls = new ServerCalls({ url: urls, token }, clock);
    this.calls = calls;
    const isUp = (): boolean => this.admission.outage.isUp;
    this.owners = new StoredOwners({ calls, stored: this.modelState.stored, isUp, clock, log });
    this.secrets = new GatewaySecrets(calls, isUp, clock);
    this.budgets = openUsage(parts);
    const config = following(() => this.config);
    const client = this.budgets;
    this.process = openProcess({
      url: urls,
      token,
      version: packageVersion(),
      folder: parts.usageDir,
      limits: () => ({ outageMs: outageWindowMs(this.config), callMs: limits.callMs }),
    });
    const admission = new Admission({
      ...parts,
      client,
      calls,
      config,
      urls,
      process: this.process,
    });
    const recorder = new CallRecorder({
      client,
      kills: admission.kills,
      spans: parts.spans,
      clock,
    });
    const metrics = new GatewayMetrics();
    const resolve = parts.resolve ?? systemResolver;
    const egress = following(() => this.config.egress);
    this.egress = new EgressProxy({ ...parts, admission, recorder, metrics, egress, resolve });
    this.listener = new Listener({
      routes: this.routes,
      onUnrouted: (request, path) =>
        noteMissingRoute(admission, this.modelState.gaps, request, path),
      notReady: () => admission.reasonsNotReady,
      serverUrl: () => this.serverUrl,
      onRejected: (code) => metrics.rejected(code),
      clock,
      random,
      log,
    });
    this.admission = admission;
    this.recorder = recorder;
    this.buffers = new Buffers(limits);
    this.metrics = metrics;
    this.publisher = new CatalogPublisher(calls, this, clock, log);
    this.reload(parts.config);
  }

  get failing(): readonly FailingProvider[] {
    return this.modelState.health.failing();
  }

  get served(): ReadonlySet<string> {
    return this.metrics.served;
  }

  /**
   * Applies a configuration to new calls. Running ones keep their provider, price and connection.
   */
  reload(config: GatewayConfig): void {
    this.prices.follow(config);
    const previous = this.current;
    const next = this.generationOf(config);
    this.config = config;
    this.serverUrl = new URL(config.mcp.issuer ?? (this.parts.serverUrls[0] as string)).origin;
    this.current = next;
    this.generations.add(next);
    this.metrics.declare(config.models.declared, config.mcp.servers);
    this.routes.clear();
    for (const [key, handler] of [...next.models.routes(), ...next.mcp.routes()]) {
      this.routes.set(key, (request, response) => {
        next.running += 1;
        return handler(request, response).finally(() => {
          next.running -= 1;
          this.closeIfUnused(next);
        });
      });
    }
    if (previous !== undefined) this.closeIfUnused(previous);
  }

  /** Builds the model and MCP routes for one version of the configuration. */
  private generationOf(config: GatewayConfig): Generation {
    const { serverUrls: urls, token, limits, clock, random, log } = this.parts;
    const { admission, buffers, metrics, secrets, budgets: client } = this;
    const sampling = config.shadow && { ...config.shadow, skipsSecrets: config.secretNotices };
    const shadow = sampling ? new ShadowQueue(sampling, clock, random) : undefined;
    if (config.models.declared.some(({ release }) => release !== undefined)) {
      const onProblem = (problem: string): void => log.warn({ problem }, 'Releases are affected.');
      this.releases ??= openReleases({ url: urls, token, killList: admission.kills, onProblem });
    }
    const shared = {
      releases: this.releases,
      hooks: new HookWatch(reporter(this.calls), admission.outage, clock),
      config,
      admission,
      recorder: this.recorder,
      buffers,
      metrics,
      limits,
      clock,
      random,
      log,
    };
    const { drainMs } = config;
    const state = this.modelState;
    const journal = client.running as RunningCalls;
    const forModels = { budgets: client, journal, shadow, secrets, state, drainMs };
    const models = new ModelRoutes({ owners: this.owners, ...shared, ...forModels });
    const { clientClock = systemClock } = this.parts;
    const connections = new ConnectionClient({ url: urls, token }, clientClock, random);
    const mcp = new McpRoutes({
      ...shared,
      client,
      connections,
      mcp: config.mcp,
      serverUrls: urls,
      token,
    });
    return { models, mcp, shadow, running: 0 };
  }

  private closeIfUnused(generation: Generation): void {
    if (generation === this.current || generation.running > 0) return;
    if (this.generations.delete(generation)) void closeGeneration(generation);
  }

  /** Starts listening for model and MCP calls, and resolves with the URL. */
  async listen(address: ListenAddress): Promise<string> {
    this.url = await this.listener.listen(address);
    return this.url;
  }

  /** Resolves when it can admit calls and has the releases. Rejects if the gateway stops first. */
  async ready(): Promise<void> {
    await Promise.all([this.admission.ready, this.releases?.ready()]);
  }

  /** Publishes the catalog now and then periodically. Call it after `listen`. */
  publish(): Promise<void> {
    return this.publisher.start(this.url);
  }

  metricFamilies(): MetricFamily[] {
    const { admission } = this;
    return this.metrics.families({
      running: admission.running,
      failing: this.failing,
      tunnels: this.egress.open,
      bufferedBytes: this.buffers.bytes,
      isControlPlaneUp: admission.outage.isUp,
      killListAgeMs: admission.kills.ageMs(),
      usage: this.budgets.counts,
      callRecords: this.budgets.callCounts,
      secretScans: this.secrets.counts,
      findings: this.secrets.reports.counts,
      shadowJobs: this.current?.shadow?.counts ?? {},
    });
  }

  /** Lets calls finish within the grace period, then aborts and settles the rest. */
  async stop(graceMs: number): Promise<void> {
    const retry = { 'retry-after': '1' };
    const reason = new Rejection('shutting_down', 'The gateway is shutting down.', retry);
    this.publisher.close();
    for (const { mcp } of this.generations) mcp.endListening(reason);
    const tunnelGraceMs = Math.min(graceMs, TUNNEL_GRACE_MAX_MS);
    await Promise.all([this.listener.drain(graceMs), this.egress.drain(tunnelGraceMs)]);
    this.admission.endAll(reason);
    await this.listener.drain(CUT_MS);
    this.listener.close();
    this.egress.close();
    const reported = Promise.race([this.releases?.close(), delay(systemClock, FLUSH_MS)]);
    const recorded = this.admission.outageReports.close(FLUSH_MS);
    const found = this.secrets.close(FLUSH_MS);
    const left = this.process.leave(FLUSH_MS);
    await Promise.all([
      this.budgets.close({ timeoutMs: FLUSH_MS }),
      reported,
      recorded,
      found,
      this.owners.close(FLUSH_MS),
      left,
      this.prices.close(),
    ]);
    this.admission.close();
    await Promise.all([...this.generations].map(closeGeneration));
  }
}

/** Returns how long after its last contact with a server the gateway can still admit a call. */
function outageWindowMs({ onOutage }: GatewayConfig): number {
  return Math.max(onOutage.credentialsMs, onOutage.isAuto ? REPEATABLE_MS : 0);
}

function closeGeneration({ models, mcp, shadow }: Generation): Promise<unknown> {
  return Promise.all([models.close(), mcp.close(), shadow?.close()]);
}

/** Returns an object whose getters read the current settings, so that it follows reloads. */
function following<Settings extends object>(current: () => Settings): Settings {
  const fields = Object.keys(current()) as (keyof Settings)[];
  const getters = fields.map((field) => [field, { enumerable: true, get: () => current()[field] }]);
  return Object.defineProperties({}, Object.fromEntries(getters)) as Settings;
}

function openUsage(parts: GatewayParts): AdmissionClient {
  const { serverUrls: url, token, usageDir: folder, log, clientClock = systemClock } = parts;
  const onEvent = (event: UsageEvent): void => {
    const { type, ...facts } = event;
    if (type === 'lost' || type === 'refused') log.error({ type, ...facts }, 'Usage not counted.');
    else if (type === 'unrecorded') log.error(facts, 'Call records were dropped.');
    else if (type === 'unsaved') log.error(facts, 'Usage cannot be written to --usage-dir.');
    else if (type === 'delayed') log.warn(facts, 'Usage delivery is delayed.');
  };
  try {
    return new AdmissionClient({ url, token, folder, onEvent }, clientClock, parts.random);
  } catch (error) {
    const message = `--usage-dir ${folder} cannot be used (${whyUnreadable(error)}).`;
    throw new CodedError('usage_dir_unusable', message);
  }
}
