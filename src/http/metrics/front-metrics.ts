/** The HTTP metrics of one thread. They cross threads as a plain `FrontSnapshot`. */

import { Histogram, type HistogramSnapshot, LATENCY_BOUNDS_MS } from '#runtime/histogram.js';
import { httpProblems } from '../problems/problems.js';

/**
 * The count of one label set. Hot paths keep a reference to it, so counting is a single addition.
 */
export interface RequestCounter {
  readonly route: string;
  readonly method: string;
  readonly status: number;
  count: number;
}

/** The totals of one HTTP thread since it started. Times are in milliseconds. */
export interface FrontSnapshot {
  readonly requests: readonly Readonly<RequestCounter>[];
  readonly durationsMs: readonly {
    readonly route: string;
    readonly histogram: HistogramSnapshot;
  }[];
  readonly failures: readonly { readonly code: string; readonly count: number }[];
  readonly inFlight: number;
  readonly aborted: number;
  readonly bodyBytes: number;
}

/** Other methods share one label, so that clients cannot create unbounded label values. */
export const METHODS = new Set(['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS']);
export const OTHER_METHOD = 'OTHER';

export class FrontMetrics {
  /** Open HTTP connections, excluding those upgraded to WebSocket. */
  connections = 0;
  inFlight = 0;
  aborted = 0;
  bodyBytes = 0;
  /** Called whenever a connection closes. Draining waits on it. */
  onConnectionEnded: (() => void) | undefined;
  private readonly counters = new Map<string, RequestCounter[]>();
  private readonly durations = new Map<string, Histogram>();
  /** `internal_error` starts at 0, so that an alert on its increase sees the first one. */
  private readonly failures = new Map([[httpProblems.internal_error.code as string, 0]]);

  /** `by` is 1 for an opened connection, and -1 for a closed or upgraded one. */
  connectionsChanged(by: number): void {
    this.connections += by;
    if (by < 0) this.onConnectionEnded?.();
  }

  /**
   * Returns the counter for these labels. `route` must be a template, because paths are unbounded.
   */
  counter(route: string, method: string, status: number): RequestCounter {
    const label = METHODS.has(method) ? method : OTHER_METHOD;
    const counters = this.counters.get(route) ?? [];
    for (const one of counters) if (one.status === status && one.method === label) return one;
    const counter = { route, method: label, status, count: 0 };
    this.counters.set(route, [...counters, counter]);
    return counter;
  }

  duration(route: string): Histogram {
    let histogram = this.durations.get(route);
    if (histogram === undefined) {
      histogram = new Histogram(LATENCY_BOUNDS_MS);
      this.durations.set(route, histogram);
    }
    return histogram;
  }

  failed(code: string): void {
    this.failures.set(code, (this.failures.get(code) ?? 0) + 1);
  }

  snapshot(): FrontSnapshot {
    return {
      requests: [...this.counters.values()]
        .flat()
        .filter(({ count }) => count > 0)
        .map((counter) => ({ ...counter })),
      durationsMs: [...this.durations].map(([route, histogram]) => ({
        route,
        histogram: histogram.snapshot(),
      })),
      failures: [...this.failures].map(([code, count]) => ({ code, count })),
      inFlight: this.inFlight,
      aborted: this.aborted,
      bodyBytes: this.bodyBytes,
    };
  }
}
