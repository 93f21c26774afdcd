/**
 * Runs autocannon in its own process, so that it shares no event loop with the harness or a server.
 * Receives one `LoadJob` per message from its parent and replies with a `LoadResult`.
 *
 * Every response is checked against its request: status, both headers and the whole body. Only
 * documented autocannon hooks are used. Pipelining is off, so a response always belongs to the
 * connection's latest request.
 */
import autocannon from 'autocannon';
import { LatencyHistogram } from '../report/statistics.js';
import {
  credentialHeader,
  type ExpectedResponse,
  type LoadJob,
  type LoadResult,
  RESPONSE_TIMEOUT_SECONDS,
  shareOf,
} from './generator.js';

/** How often autocannon checks whether the duration has elapsed. */
const SAMPLE_INTERVAL_MS = 50;

/** Payload of the 'headers' event. Header names and values alternate. */
interface RawResponseHead {
  readonly statusCode: number;
  readonly headers: readonly string[];
}

class Tally {
  readonly latency = new LatencyHistogram();
  answered = 0;
  requested = 0;
  wrong = 0;
  firstWrong = '';
  /** The next expected body. Set just before autocannon calls `verifyBody`. */
  private expectedBody = '';

  constructor(private readonly expectedIntervalUs: number) {}

  /** Tracks one connection's request in flight, and validates its status and headers. */
  follow(client: autocannon.Client, answers: readonly ExpectedResponse[]): void {
    let next = 0;
    let current: ExpectedResponse | undefined;
    client.on('request' as 'headers', () => {
      current = answers[next];
      next = (next + 1) % answers.length;
      this.requested += 1;
    });
    client.on('headers', (head) => {
      const { statusCode, headers } = head as unknown as RawResponseHead;
      if (current !== undefined) this.checkHead(current, statusCode, headers);
    });
    client.on('response', (_status, _bytes, latencyMs) => {
      this.answered += 1;
      this.latency.recordCorrected(latencyMs * 1000, this.expectedIntervalUs);
      this.expectedBody = current?.body ?? '';
    });
  }

  checkBody(body: unknown): boolean {
    if (body === this.expectedBody) return true;
    this.miss(`body ${JSON.stringify(body)} instead of ${this.expectedBody}`);
    return false;
  }

  private checkHead(expected: ExpectedResponse, status: number, headers: readonly string[]): void {
    let device = '';
    let user = '';
    for (let index = 0; index < headers.length; index += 2) {
      const name = headers[index];
      if (name === 'x-halo-device') device = headers[index + 1] ?? '';
      else if (name === 'x-halo-user') user = headers[index + 1] ?? '';
    }
    if (status === 200 && device === expected.device && user === expected.user) return;
    this.miss(`status ${status}, device "${device}", user "${user}" for ${expected.body}`);
  }

  private miss(what: string): void {
    this.wrong += 1;
    if (this.firstWrong === '') this.firstWrong = what;
  }
}

async function runJob(job: LoadJob): Promise<LoadResult> {
  // At the start of each second, autocannon sends a connection's share of the rate in a burst. The
  // correction adds the latencies that a steady sender would have seen.
  const tally = new Tally(
    job.ratePerSecond === undefined ? 0 : (job.connections * 1e6) / job.ratePerSecond,
  );
  let clients = 0;
  const cpuBefore = process.cpuUsage();
  const startedAt = process.hrtime.bigint();
  const result = await autocannon({
    url: job.urls.map((url) => url + job.path) as unknown as string,
    connections: job.connections,
    duration: job.durationMs / 1000,
    sampleInt: SAMPLE_INTERVAL_MS,
    timeout: RESPONSE_TIMEOUT_SECONDS,
    pipelining: 1,
    ...(job.ratePerSecond === undefined
      ? {}
      : { overallRate: job.ratePerSecond, ignoreCoordinatedOmission: true }),
    setupClient: (client) => {
      const answers = shareOf(job.answers, clients, job.connections);
      clients += 1;
      client.setRequests(
        answers.map(({ credential }) => ({
          headers: Object.fromEntries([credentialHeader(job.requestKind, credential)]),
        })),
      );
      tally.follow(client, answers);
    },
    verifyBody: (body) => tally.checkBody(body),
  });
  const elapsedMs = Number(process.hrtime.bigint() - startedAt) / 1e6;
  const cpu = process.cpuUsage(cpuBefore);
  // Each connection may end with one request in flight. Any others were silently lost.
  const lost = Math.max(0, tally.requested - tally.answered - clients);
  return {
    answered: tally.answered,
    elapsedMs,
    errors: Math.max(result.errors, lost),
    wrong: tally.wrong,
    firstWrong: tally.firstWrong,
    latency: tally.latency.samples(),
    generatorCpuMs: (cpu.user + cpu.system) / 1000,
  };
}

process.on('message', (job) => {
  runJob(job as LoadJob).then(
    (result) => process.send?.({ result }),
    (error: unknown) => process.send?.({ error: String(error) }),
  );
});
