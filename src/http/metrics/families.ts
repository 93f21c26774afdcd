/**
 * Turns the snapshots of HTTP threads, actors and storage into Prometheus metric families.
 * `docs/reference/metrics.md` describes each metric.
 */
import type { ActorSnapshot } from '#runtime/actors/actor-metrics.js';
import type { HistogramSnapshot } from '#runtime/histogram.js';
import type { FrontKind } from '../front/choose-front.js';
import type { ConnectionCounts } from '../front/connection-limit.js';
import type { FrontSnapshot } from './front-metrics.js';

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  readonly labels: Labels;
  readonly value: number;
}

/** One metric with all its label sets. Names and units follow the Prometheus conventions. */
export type MetricFamily =
  | {
      readonly name: string;
      readonly help: string;
      readonly type: 'counter' | 'gauge';
      readonly samples: readonly Sample[];
    }
  | {
      readonly name: string;
      readonly help: string;
      readonly type: 'histogram';
      readonly histograms: readonly {
        readonly labels: Labels;
        readonly histogram: HistogramSnapshot;
        /** A factor for the bounds and sum, such as 0.001 to convert milliseconds to seconds. */
        readonly scale: number;
      }[];
    };

const SECONDS_PER_MS = 0.001;

/** Sums the HTTP threads' counts, because the kernel assigns connections to threads arbitrarily. */
export function frontFamilies(fronts: readonly FrontSnapshot[]): MetricFamily[] {
  const requests = new Map<string, { labels: Labels; value: number }>();
  const failures = new Map<string, { labels: Labels; value: number }>();
  const durations = new Map<string, HistogramSnapshot>();
  for (const front of fronts) {
    for (const { route, method, status, count } of front.requests) {
      add(requests, { route, method, status: String(status) }, count);
    }
    for (const { code, count } of front.failures) add(failures, { code }, count);
    for (const { route, histogram } of front.durationsMs) {
      const before = durations.get(route);
      durations.set(route, before === undefined ? histogram : addHistograms(before, histogram));
    }
  }
  return [
    counter('halo_http_requests_total', 'HTTP requests completed.', [...requests.values()]),
    counter('halo_http_failures_total', 'Error responses, by error code.', [...failures.values()]),
    {
      name: 'halo_http_request_duration_seconds',
      help: 'Time from receiving the request headers to sending the response.',
      type: 'histogram',
      histograms: [...durations].map(([route, histogram]) => ({
        labels: { route },
        histogram,
        scale: SECONDS_PER_MS,
      })),
    },
    gauge('halo_http_in_flight', 'Requests in progress.', [
      { labels: {}, value: sum(fronts, ({ inFlight }) => inFlight) },
    ]),
    counter('halo_http_aborted_total', 'Requests whose client disconnected before the response.', [
      { labels: {}, value: sum(fronts, ({ aborted }) => aborted) },
    ]),
    counter('halo_http_body_bytes_total', 'Bytes of request bodies read.', [
      { labels: {}, value: sum(fronts, ({ bodyBytes }) => bodyBytes) },
    ]),
  ];
}

export function connectionFamilies(fronts: readonly ConnectionCounts[]): MetricFamily[] {
  const all = (pick: (front: ConnectionCounts) => number): Sample[] => [
    { labels: {}, value: sum(fronts, pick) },
  ];
  return [
    gauge(
      'halo_http_connections',
      'Open connections, including WebSocket connections.',
      all(({ open }) => open),
    ),
    gauge(
      'halo_http_connections_max',
      'Maximum connections that the open-file limit allows.',
      all(({ max }) => max),
    ),
    counter(
      'halo_http_accept_pauses_total',
      'Times a thread stopped accepting connections at the open-file limit.',
      all(({ pauses }) => pauses),
    ),
  ];
}

export function frontThreadFamily(front: FrontKind, threads: number): MetricFamily {
  const help = 'HTTP threads, by front end.';
  return gauge('halo_http_threads', help, [{ labels: { front }, value: threads }]);
}

export function actorFamilies(actors: readonly ActorSnapshot[]): MetricFamily[] {
  return [...actorCounts(actors), ...actorHistograms(actors)];
}

function actorCounts(actors: readonly ActorSnapshot[]): MetricFamily[] {
  const each = (value: (actor: ActorSnapshot) => number): Sample[] =>
    actors.map((actor) => ({ labels: { actor: actor.name }, value: value(actor) }));
  return [
    gauge(
      'halo_actor_up',
      'Whether the actor is running.',
      each((a) => (a.state === 'running' ? 1 : 0)),
    ),
    gauge(
      'halo_actor_lane_depth',
      'Messages waiting in the read or write queue.',
      actors.flatMap((actor) => [
        { labels: { actor: actor.name, lane: 'read' }, value: actor.readDepth },
        { labels: { actor: actor.name, lane: 'write' }, value: actor.writeDepth },
      ]),
    ),
    counter(
      'halo_actor_restarts_total',
      'Actor restarts.',
      each((a) => a.restarts),
    ),
    counter(
      'halo_actor_rejected_total',
      'Messages rejected by a full queue.',
      each((a) => a.rejected),
    ),
    counter(
      'halo_actor_expired_total',
      'Messages that expired in a queue.',
      each((a) => a.expired),
    ),
    counter(
      'halo_actor_catch_ups_total',
      'Catch-up reads of the journal.',
      each((a) => a.catchUps),
    ),
    counter(
      'halo_actor_catch_up_failures_total',
      'Failed catch-up reads.',
      each((a) => a.catchUpFailures),
    ),
    counter(
      'halo_actor_commits_total',
      'Committed write batches.',
      each((a) => a.commits),
    ),
  ];
}

function actorHistograms(actors: readonly ActorSnapshot[]): MetricFamily[] {
  const lanes = (
    read: (actor: ActorSnapshot) => HistogramSnapshot,
    write: (actor: ActorSnapshot) => HistogramSnapshot,
    scale: number,
  ): { labels: Labels; histogram: HistogramSnapshot; scale: number }[] =>
    actors.flatMap((actor) => [
      { labels: { actor: actor.name, lane: 'read' }, histogram: read(actor), scale },
      { labels: { actor: actor.name, lane: 'write' }, histogram: write(actor), scale },
    ]);
  return [
    {
      name: 'halo_actor_batch_size',
      help: 'Messages per batch.',
      type: 'histogram',
      histograms: lanes(
        (a) => a.readBatch,
        (a) => a.writeBatch,
        1,
      ),
    },
    {
      name: 'halo_actor_wait_seconds',
      help: 'Time that messages waited in a queue.',
      type: 'histogram',
      histograms: lanes(
        (a) => a.readWaitMs,
        (a) => a.writeWaitMs,
        SECONDS_PER_MS,
      ),
    },
    {
      name: 'halo_actor_handle_seconds',
      help: 'Time to process a batch.',
      type: 'histogram',
      histograms: lanes(
        (a) => a.readHandleMs,
        (a) => a.writeHandleMs,
        SECONDS_PER_MS,
      ),
    },
  ];
}

function counter(name: string, help: string, samples: readonly Sample[]): MetricFamily {
  return { name, help, type: 'counter', samples };
}

function gauge(name: string, help: string, samples: readonly Sample[]): MetricFamily {
  return { name, help, type: 'gauge', samples };
}

function add(
  into: Map<string, { labels: Labels; value: number }>,
  labels: Labels,
  value: number,
): void {
  const key = JSON.stringify(labels);
  const sample = into.get(key);
  if (sample === undefined) into.set(key, { labels, value });
  else sample.value += value;
}

function sum<T>(items: readonly T[], value: (item: T) => number): number {
  return items.reduce((total, item) => total + value(item), 0);
}

/** All HTTP threads run the same code, so their bucket bounds are equal. */
function addHistograms(a: HistogramSnapshot, b: HistogramSnapshot): HistogramSnapshot {
  return {
    bounds: a.bounds,
    counts: a.counts.map((count, index) => count + (b.counts[index] ?? 0)),
    sum: a.sum + b.sum,
  };
}

export function storeFamilies(store: Readonly<Record<string, number>>): MetricFamily[] {
  const none = { labels: {} };
  return [
    {
      name: 'halo_db_errors_total',
      help: 'Database and database connection errors.',
      type: 'counter',
      samples: [{ ...none, value: store['dbErrors'] ?? 0 }],
    },
    {
      name: 'halo_db_open_connections',
      help: 'Open database connections.',
      type: 'gauge',
      samples: [{ ...none, value: store['dbOpenConnections'] ?? 0 }],
    },
    {
      name: 'halo_store_fill_ratio',
      help: 'Fraction of the file backend’s memory limit for rows that is in use.',
      type: 'gauge',
      samples: [{ ...none, value: store['fill'] ?? 0 }],
    },
  ];
}

export function clockFamily(aheadMs: number): MetricFamily {
  const help = 'How far this machine’s clock is ahead of the storage clock.';
  const value = aheadMs * SECONDS_PER_MS;
  return gauge('halo_clock_ahead_seconds', help, [{ labels: {}, value }]);
}

export function logFamilies(droppedLines: number): MetricFamily[] {
  const help = 'Log lines dropped because standard output was full or could not be written.';
  return [counter('halo_log_dropped_lines_total', help, [{ labels: {}, value: droppedLines }])];
}
