/**
 * The gateway's Prometheus metrics. To keep the number of series bounded, callers choose no label
 * values, except for the limited set of `served` models.
 */
import { SAFETY_STOP } from '#client/calls/call-record.js';
import type { CallCounts, UsageCounts } from '#client/gateway.js';
import type { Labels, MetricFamily } from '#http/metrics/families.js';
import { Histogram } from '#runtime/histogram.js';
import type { Model } from './config/config.js';
import { ERROR_STATUS, type ErrorCode } from './errors.js';
import type { Charge } from './models/cost/charge.js';

/** The histogram's buckets, from a local model to one that reasons for minutes. */
const FIRST_BYTE_BOUNDS_MS = [50, 100, 250, 500, 1e3, 2.5e3, 5e3, 10e3, 30e3, 60e3, 180e3, 600e3];

/** The current values that other parts of the gateway keep, which are read for each scrape. */
export interface Readings {
  readonly running: number;
  readonly failing: readonly { readonly provider: string }[];
  readonly tunnels: number;
  readonly bufferedBytes: number;
  readonly isControlPlaneUp: boolean;
  readonly killListAgeMs: number | undefined;
  readonly usage: UsageCounts;
  readonly callRecords: CallCounts;
  readonly secretScans: Readonly<Record<string, number>>;
  readonly findings: Readonly<Record<string, number>>;
  readonly shadowJobs: Readonly<Record<string, number>>;
}

/** Models beyond this number are counted under their pattern's label. */
const SERVED_MAX = 200;

class ModelCounts {
  readonly outcomes = initialOutcomes();
  readonly firstByteMs = new Histogram(FIRST_BYTE_BOUNDS_MS);
  input = 0;
  output = 0;
  microusd = 0;
  estimated = 0;

  constructor(readonly labels: Labels) {}
}

/** Counters start at zero, so that an alert sees their first increase. */
export class GatewayMetrics {
  /**
   * The models that matched a pattern and have a label. Callers choose such names, so a model needs
   * a successful call first.
   */
  readonly served = new Set<string>();
  private readonly errors = new Map(Object.keys(ERROR_STATUS).map((code) => [code, 0]));
  private readonly models = new Map<string, ModelCounts>();
  /** Outcomes by server. Tools and hosts are not labels, because callers choose their names. */
  private readonly mcpServers = new Map<string, Map<string, number>>();
  private readonly failovers = new Map<string, number>();
  private readonly tunnels = new Map([['ok', 0]]);
  private readonly tunnelBytes = { sent: 0, received: 0 };

  /** Adds the series of a new configuration. Existing ones keep counting. */
  declare(models: Iterable<Model>, mcpServers: Iterable<{ readonly name: string }>): void {
    for (const { name } of mcpServers) {
      this.mcpServers.getOrInsertComputed(name, initialOutcomes);
    }
    for (const { name, provider } of [...models].flatMap((one) => one.candidates ?? one)) {
      this.countsOf(name, provider.name);
      this.failovers.set(provider.name, this.failovers.get(provider.name) ?? 0);
    }
  }

  private countsOf(model: string, provider: string): ModelCounts {
    const key = `${model} ${provider}`;
    const counts = this.models.get(key) ?? new ModelCounts({ model, provider });
    this.models.set(key, counts);
    return counts;
  }

  rejected(code: ErrorCode): void {
    increment(this.errors, code);
  }

  called(model: Model, outcome: string, charge: Charge, firstByteMs: number | undefined): void {
    const { name, pattern, provider } = model;
    if (pattern && outcome === 'ok' && this.served.size < SERVED_MAX) this.served.add(name);
    const label = model.servedAs ?? (this.served.has(name) ? name : (pattern ?? name));
    const counts = this.countsOf(label, provider.name);
    increment(counts.outcomes, outcome);
    counts.input += charge.inputTokens;
    counts.output += charge.outputTokens;
    counts.microusd += charge.microusd;
    if (charge.isEstimated) counts.estimated += 1;
    if (firstByteMs !== undefined) counts.firstByteMs.observe(firstByteMs);
  }

  failedOver(provider: string): void {
    increment(this.failovers, provider);
  }

  toolCalled(server: string, outcome: string): void {
    increment(this.mcpServers.get(server) as Map<string, number>, outcome);
  }

  tunnelClosed(outcome: string, sentBytes: number, receivedBytes: number): void {
    increment(this.tunnels, outcome);
    this.tunnelBytes.sent += sentBytes;
    this.tunnelBytes.received += receivedBytes;
  }

  families(readings: Readings): MetricFamily[] {
    return [
      ...this.modelFamilies(),
      ...this.providerFamilies(readings),
      ...this.toolAndTunnelFamilies(readings),
      ...this.processFamilies(readings),
    ];
  }

  private providerFamilies({ failing }: Readings): MetricFamily[] {
    const models = new Map([...this.failovers.keys()].map((provider) => [provider, 0]));
    for (const { provider } of failing) increment(models, provider);
    return [
      counter(
        'halo_gateway_failovers_total',
        'Calls that moved from a provider to another one.',
        by('provider', this.failovers),
      ),
      {
        name: 'halo_gateway_provider_failing_models',
        help: 'Models whose last call to the provider failed.',
        type: 'gauge',
        samples: by('provider', models),
      },
    ];
  }

  private toolAndTunnelFamilies(readings: Readings): MetricFamily[] {
    return [
      counter(
        'halo_gateway_tool_calls_total',
        'MCP tool calls, by server and outcome.',
        [...this.mcpServers].flatMap(([server, outcomes]) => by('outcome', outcomes, { server })),
      ),
      counter(
        'halo_gateway_tunnels_total',
        'CONNECT requests that were rejected or have ended, by outcome.',
        by('outcome', this.tunnels),
      ),
      counter(
        'halo_gateway_tunnel_bytes_total',
        'Bytes that closed tunnels sent to and received from their hosts.',
        by('direction', Object.entries(this.tunnelBytes)),
      ),
      gauge('halo_gateway_tunnels_open', 'CONNECT requests in progress.', readings.tunnels),
    ];
  }

  private modelFamilies(): MetricFamily[] {
    const models = [...this.models.values()];
    const each = (read: (counts: ModelCounts) => number) =>
      models.map((counts) => ({ labels: counts.labels, value: read(counts) }));
    return [
      counter(
        'halo_gateway_calls_total',
        'Calls to a configured model, by outcome.',
        models.flatMap(({ labels, outcomes }) => by('outcome', outcomes, labels)),
      ),
      counter(
        'halo_gateway_tokens_total',
        'Tokens charged, by direction.',
        models.flatMap(({ labels, input, output }) =>
          by('direction', Object.entries({ input, output }), labels),
        ),
      ),
      counter(
        'halo_gateway_cost_usd_total',
        'Cost charged, in US dollars.',
        each(({ microusd }) => microusd / 1e6),
      ),
      counter(
        'halo_gateway_estimated_calls_total',
        'Calls charged by estimate, because the provider reported no final usage.',
        each(({ estimated }) => estimated),
      ),
      {
        name: 'halo_gateway_first_byte_seconds',
        help: 'Time until the provider’s response headers.',
        type: 'histogram',
        histograms: models.map(({ labels, firstByteMs }) => ({
          labels,
          histogram: firstByteMs.snapshot(),
          scale: 0.001,
        })),
      },
    ];
  }

  private processFamilies(readings: Readings): MetricFamily[] {
    const { waiting, ...records } = readings.usage;
    const { waiting: callsWaiting, ...calls } = readings.callRecords;
    const ageMs = readings.killListAgeMs;
    return [
      counter(
        'halo_gateway_errors_total',
        'Requests that the gateway rejected or ended, by error code.',
        by('code', this.errors),
      ),
      counter(
        'halo_gateway_usage_records_total',
        'Usage records that the server counted or refused, or that were lost.',
        by('outcome', Object.entries(records)),
      ),
      counter(
        'halo_gateway_shadow_jobs_total',
        'Sampled calls that were sent to halo-shadow, dropped, withheld, or failed to send.',
        by('outcome', Object.entries(readings.shadowJobs)),
      ),
      counter(
        'halo_gateway_secret_scan_bytes_total',
        'Bytes of text in model calls that were scanned for secrets, or skipped.',
        by('outcome', Object.entries(readings.secretScans)),
      ),
      counter(
        'halo_gateway_secret_reports_total',
        'Reports of secrets that were sent, are to be retried, or were dropped.',
        by('outcome', Object.entries(readings.findings)),
      ),
      counter(
        'halo_gateway_call_records_total',
        'Call records that the server stored, that were condensed into totals, or that were lost.',
        by('outcome', Object.entries(calls)),
      ),
      gauge('halo_gateway_call_records_waiting', 'Call records not yet delivered.', callsWaiting),
      gauge('halo_gateway_usage_waiting', 'Usage records not yet delivered.', waiting),
      gauge('halo_gateway_calls_running', 'Admitted calls in progress.', readings.running),
      gauge('halo_gateway_buffered_bytes', 'Bodies held in memory.', readings.bufferedBytes),
      gauge(
        'halo_gateway_control_plane_up',
        '0 while no Halos server responds.',
        Number(readings.isControlPlaneUp),
      ),
      gauge(
        'halo_gateway_kill_list_age_seconds',
        'Time since a server confirmed the kill list; infinite before the first copy.',
        ageMs === undefined ? Infinity : ageMs / 1000,
      ),
    ];
  }
}

function initialOutcomes(): Map<string, number> {
  return new Map([
    ['ok', 0],
    ['provider_error', 0],
    [SAFETY_STOP, 0],
  ]);
}

function increment(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}

type Samples = readonly { readonly labels: Labels; readonly value: number }[];

function by(label: string, counts: Iterable<[string, number]>, others: Labels = {}): Samples {
  return [...counts].map(([key, value]) => ({ labels: { ...others, [label]: key }, value }));
}

function counter(name: string, help: string, samples: Samples): MetricFamily {
  return { name, help, type: 'counter', samples };
}

function gauge(name: string, help: string, value: number): MetricFamily {
  return { name, help, type: 'gauge', samples: [{ labels: {}, value }] };
}
