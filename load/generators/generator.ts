/** A load generator's jobs and results: plain data, because it runs in another process. */
import type { LatencySamples } from '../report/statistics.js';

/** A credential and the exact response expected for it. */
export interface ExpectedResponse {
  readonly credential: string;
  /** The value of `x-halo-device`, or '' if the response has none. */
  readonly device: string;
  /** The value of `x-halo-user`. */
  readonly user: string;
  readonly body: string;
}

export type CredentialKind = 'devices' | 'people';

export function credentialHeader(
  requestKind: CredentialKind | undefined,
  credential: string,
): [name: string, value: string] {
  return requestKind === 'people'
    ? ['cookie', `__Host-halo_session=${credential}`]
    : ['authorization', `Bearer ${credential}`];
}

export interface LoadJob {
  /** One per replica. Connections are spread evenly over them. */
  readonly urls: readonly string[];
  readonly path: string;
  /** Default: devices. */
  readonly requestKind?: CredentialKind;
  /** Sent in addition to `host` and the credential. Only wrk supports them. */
  readonly headers?: Readonly<Record<string, string>>;
  readonly connections: number;
  readonly durationMs: number;
  /** Total requests/s. If omitted, each connection sends as fast as responses arrive. */
  readonly ratePerSecond?: number;
  /** Each connection cycles through its share of these. Every response is validated. */
  readonly answers: readonly ExpectedResponse[];
}

export interface LoadResult {
  /** Responses received, correct or not. */
  readonly answered: number;
  /** From the first connection attempt to the end of the last response. */
  readonly elapsedMs: number;
  /** Refused or broken connections, timeouts, and requests without a response. */
  readonly errors: number;
  /** Responses with an unexpected status, header or body. */
  readonly wrong: number;
  /** Describes the first incorrect response, or ''. */
  readonly firstWrong: string;
  readonly latency: LatencySamples;
  /** CPU time that the generator itself used. */
  readonly generatorCpuMs: number;
}

export interface Generator {
  readonly name: GeneratorName;
  run(job: LoadJob): Promise<LoadResult>;
  /** Idempotent. */
  stop(): Promise<void>;
}

export const GENERATOR_NAMES = ['autocannon', 'wrk'] as const;
export type GeneratorName = (typeof GENERATOR_NAMES)[number];

/** A slower response counts as an error, because the server's own deadlines are shorter. */
export const RESPONSE_TIMEOUT_SECONDS = 10;

/** The part of `all` that connection `index` of `count` cycles through; never empty. */
export function shareOf<Item>(all: readonly Item[], index: number, count: number): Item[] {
  const own = all.filter((_, position) => position % count === index % count);
  return own.length > 0 ? own : all.slice(index % all.length, (index % all.length) + 1);
}
