/**
 * Runs a `Gateway` as the service of `halo-gateway serve`: reads the configuration and the token,
 * opens the listeners, watches the files for changes, and writes the ready file.
 */

import { readText, whyUnreadable } from '#command-line/files/private-file.js';
import { MetricsListener } from '#http/metrics/exposition.js';
import type { MetricFamily } from '#http/metrics/families.js';
import { CodedError, describe } from '#runtime/failure.js';
import type { Log } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { firstToken } from '#runtime/text/secret-lines.js';
import { listenFailure } from '#runtime/threads/exclusive-port.js';
import { type Clock, systemClock, type Timer } from '#runtime/time/clock.js';
import { removeReadyFile, writeReadyFile } from '#startup/ready-file.js';
import type { Service } from '#startup/run-service.js';
import { openSpans } from './calls/span-settings.js';
import type { SpanExport } from './calls/spans.js';
import { readGatewayConfig } from './config/config.js';
import { watchConfig } from './config/config-watch.js';
import { watchKeyFiles } from './config/key-file.js';
import { reportSettings } from './config/settings-report.js';
import { Gateway } from './gateway.js';
import { LIMITS } from './limits.js';
import type { GatewayOptions } from './options.js';
import { reportStatus } from './status-report.js';

/**
 * The service has one thread. It starts without a server, and is ready once one can admit calls.
 */
export class GatewayService implements Service {
  readonly hasLiveHttpThread = false;
  private readonly failure = Promise.withResolvers<string>();
  readonly fatal = this.failure.promise;
  /** The listener's URL; empty until `start` resolves. */
  url = '';
  /** Resolves when the gateway is ready, or has stopped. */
  ready: Promise<void> = Promise.resolve();
  private gateway: Gateway | undefined;
  private metrics: MetricsListener | undefined;
  private watches: Timer[] = [];
  private spans: SpanExport | undefined;
  private isStopping = false;

  constructor(
    private readonly options: GatewayOptions,
    private readonly log: Log,
    private readonly clock: Clock = systemClock,
  ) {}

  /** Starts the gateway. If `servesMetrics` is false, the caller serves `metricFamilies`. */
  async start({ servesMetrics = true } = {}): Promise<void> {
    const { options, log, clock } = this;
    const config = await readGatewayConfig(options.configFile);
    for (const warning of config.warnings) log.warn({ warning }, 'Check the configuration.');
    const token = (): Promise<string> => readGatewayToken(options.gatewayTokenFile);
    const tokenFile = { path: options.gatewayTokenFile, key: await token(), read: token };
    const { serverUrls, usageDir, metricsListen, egressListen } = options;
    const spans = await openSpans(log);
    this.spans = spans;
    const system = { limits: LIMITS, clock, clientClock: clock, random: systemRandom, log, spans };
    const gateway = new Gateway({ config, serverUrls, token, usageDir, ...system });
    this.gateway = gateway;
    let egress = {};
    try {
      await gateway.prices.start();
      this.url = await gateway.listen(options.listen);
      if (egressListen !== null) egress = { egressUrl: await gateway.egress.listen(egressListen) };
      const collect = () => ({ fronts: [], actors: [], others: gateway.metricFamilies() });
      const opening = servesMetrics ? MetricsListener.open(metricsListen, collect, log) : undefined;
      this.metrics = await opening?.catch((cause) => {
        throw listenFailure('serve metrics', metricsListen, cause);
      });
    } catch (error) {
      await gateway.stop(0);
      throw error;
    }
    this.watches = [
      watchKeyFiles(
        () => [...gateway.config.keyFiles, tokenFile],
        clock,
        log,
        (rejections) => {
          gateway.rejectedKeys = rejections;
        },
      ),
      reportSettings(() => gateway.config, gateway.calls, system),
      reportStatus(gateway, clock),
      watchConfig(options.configFile, gateway, clock, log),
    ];
    const addresses = { url: this.url, metricsUrl: this.metrics?.url ?? '', ...egress };
    log.info(addresses, 'Listening.');
    this.ready = this.announce(gateway, addresses).catch((error: unknown) => {
      if (!this.isStopping) this.failure.resolve(`cannot write the ready file: ${describe(error)}`);
    });
  }

  metricFamilies(): MetricFamily[] {
    return this.gateway?.metricFamilies() ?? [];
  }

  async stop(): Promise<void> {
    const { readyFile, shutdownGraceMs } = this.options;
    this.isStopping = true;
    for (const watch of this.watches) watch.cancel();
    await this.gateway?.stop(shutdownGraceMs);
    await Promise.all([this.metrics?.close(), this.spans?.close()]);
    await this.ready;
    if (readyFile !== null) await removeReadyFile(readyFile);
  }

  private async announce(gateway: Gateway, addresses: { url: string; metricsUrl: string }) {
    await gateway.ready();
    await gateway.publish();
    const { readyFile } = this.options;
    if (readyFile !== null) await writeReadyFile(readyFile, { pid: process.pid, ...addresses });
    this.log.info(addresses, 'Ready.');
  }
}

async function readGatewayToken(path: string): Promise<string> {
  const unusable = (why: string): CodedError =>
    new CodedError('gateway_token_unusable', `The gateway token in ${path} ${why}.`);
  const token = await readText(path)
    .then(firstToken)
    .catch((error: unknown) => {
      throw unusable(`cannot be read (${whyUnreadable(error)})`);
    });
  if (token === '') throw unusable('is missing; create one with `halo gateway create NAME`');
  return token;
}
