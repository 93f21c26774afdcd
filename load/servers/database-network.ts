/** The delay of `--database-delay`, in front of every database of a run. */
import type { TcpProxyTarget } from '#test/fixtures/http/tcp-proxy.js';
import { DistantDatabase } from '#test/fixtures/postgres/distant-database.js';

let roundTripMs: number | undefined;
const started: DistantDatabase[] = [];

/** Applies to the databases that start from now on. */
export function useDatabaseDelay(delayMs: number | undefined): void {
  roundTripMs = delayMs;
}

/** Undefined without a delay, because the proxy costs CPU time. */
export async function startNetwork(server: TcpProxyTarget): Promise<DistantDatabase | undefined> {
  if (roundTripMs === undefined) return undefined;
  const network = await DistantDatabase.start(server, roundTripMs);
  started.push(network);
  return network;
}

/** The run's statements so far. They are counted only with a delay. */
export function statementsSent(): number {
  return started.reduce((sum, { statements }) => sum + statements, 0);
}

export type NetworkFigures = {
  /** Including background work. */
  readonly statementsPerRequest?: number;
  /** The median latency in round trips: an upper bound, which includes CPU time and queues. */
  readonly roundTripsPerRequest?: number;
};

/** Empty without a delay. */
export function networkFigures(statementsPerRequest: number, p50Ms: number): NetworkFigures {
  if (roundTripMs === undefined) return {};
  return { statementsPerRequest, roundTripsPerRequest: p50Ms / roundTripMs };
}
