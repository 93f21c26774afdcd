/**
 * Generator process that sends budget holds, usage reports, checks or shadow jobs at maximum rate
 * and validates each response.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { LatencyHistogram } from '../report/statistics.js';
import type { LoadResult } from './generator.js';
import { HttpConnections, type HttpResponse } from './http-connections.js';
import { serveJobs } from './job-process.js';
import { awaitResponses, nowMs } from './open-loop.js';

/** The budget of all requests except shadow jobs. */
export const BUDGET = 'load';

export interface BudgetsJob {
  /** One per replica. Connections are spread evenly over them. */
  readonly urls: readonly string[];
  readonly token: string;
  readonly requestKind: keyof typeof REQUEST_KINDS;
  readonly connections: number;
  readonly durationMs: number;
  /** Requests cycle through the subjects. With one, all contend for the same row. */
  readonly subjects: number;
  /** Holds or usage records per request. */
  readonly records: number;
  /** ID prefix, unique to this job. */
  readonly name: string;
}

interface RequestKind {
  readonly path: string;
  /** Text that every successful response contains. */
  readonly right: string;
  body(job: BudgetsJob, n: number): string;
}

const subjectOf = ({ subjects }: BudgetsJob, n: number): string => `s${n % subjects}`;

const REQUEST_KINDS = {
  hold: {
    path: '/api/v1/holds',
    right: '"allowed":true',
    body: (job, n) => {
      const item = { budget: BUDGET, subject: subjectOf(job, n), amount: 1 };
      return JSON.stringify({ id: `${job.name}-${n}`, items: [item] });
    },
  },
  holds: {
    path: '/api/v1/hold-batches',
    // One match is enough, because all holds in a batch are alike.
    right: '"allowed":true',
    body: (job, n) => {
      const holds = Array.from({ length: job.records }, (_, index) => {
        const subject = subjectOf(job, n * job.records + index);
        return { id: `${job.name}-${n}-${index}`, items: [{ budget: BUDGET, subject, amount: 1 }] };
      });
      return JSON.stringify({ holds });
    },
  },
  usage: {
    path: '/api/v1/usage',
    right: '"applied":true}',
    body: (job, n) => {
      const at = new Date().toISOString();
      const records = Array.from({ length: job.records }, (_, index) => {
        return { budget: BUDGET, subject: subjectOf(job, n * job.records + index), amount: 1, at };
      });
      return JSON.stringify({ batchId: `${job.name}-${n}`, records });
    },
  },
  reserve: {
    path: '/api/v1/shadow-jobs',
    right: '"reserved":1',
    body: (job, n) => {
      const request = { messages: [{ role: 'user', content: 'What is a lease?' }] };
      const production = { response: 'A lock that ends by itself.', latencyMs: 900 };
      return JSON.stringify({ id: `${job.name}-${n}`, request, production });
    },
  },
  check: {
    path: `/api/v1/budgets/${BUDGET}/check`,
    right: '"allowed":true',
    body: (job, n) => JSON.stringify({ subject: subjectOf(job, n) }),
  },
} as const satisfies Readonly<Record<string, RequestKind>>;

class BudgetsClient {
  readonly latency = new LatencyHistogram();
  answered = 0;
  wrong = 0;
  firstWrong = '';
  broken = 0;
  out = 0;
  private readonly question: RequestKind;
  private readonly servers: HttpConnections[];
  private readonly head: string;
  private sent = 0;
  private untilMs = 0;

  constructor(private readonly job: BudgetsJob) {
    this.question = REQUEST_KINDS[job.requestKind];
    const each = Math.ceil(job.connections / job.urls.length);
    this.servers = job.urls.map((url) => new HttpConnections(new URL(url), each));
    this.head =
      `POST ${this.question.path} HTTP/1.1\r\nhost: load\r\ncontent-type: application/json\r\n` +
      `authorization: Bearer ${job.token}\r\ncontent-length: `;
  }

  /** Resolves with the elapsed milliseconds after the last response. */
  async run(): Promise<number> {
    for (const server of this.servers) await server.fill();
    const startedMs = nowMs();
    this.untilMs = startedMs + this.job.durationMs;
    for (let n = 0; n < this.job.connections; n += 1) this.send();
    await wait(this.job.durationMs);
    await awaitResponses(() => this.out);
    const elapsedMs = nowMs() - startedMs;
    for (const server of this.servers) server.stop();
    return elapsedMs;
  }

  private send(): void {
    const n = this.sent;
    this.sent += 1;
    this.out += 1;
    const sentMs = nowMs();
    this.servers[n % this.servers.length]?.send({
      text: () => {
        const body = this.question.body(this.job, n);
        return `${this.head}${Buffer.byteLength(body)}\r\n\r\n${body}`;
      },
      answered: (response) => {
        this.out -= 1;
        this.validate(response, nowMs() - sentMs);
        if (nowMs() < this.untilMs) this.send();
      },
    });
  }

  private validate({ status, body }: HttpResponse, latencyMs: number): void {
    if (status === 0) {
      this.broken += 1;
      return;
    }
    this.answered += 1;
    this.latency.record(latencyMs * 1000);
    if ((status === 200 || status === 202) && body.includes(this.question.right)) return;
    this.wrong += 1;
    if (this.firstWrong === '') this.firstWrong = `${status} ${body}`;
  }
}

async function run(job: BudgetsJob): Promise<LoadResult> {
  const client = new BudgetsClient(job);
  const cpuBefore = process.cpuUsage();
  const elapsedMs = await client.run();
  const cpu = process.cpuUsage(cpuBefore);
  const { answered, wrong, firstWrong, broken, out, latency } = client;
  return {
    answered,
    elapsedMs,
    errors: broken + out,
    wrong,
    firstWrong,
    latency: latency.samples(),
    generatorCpuMs: (cpu.user + cpu.system) / 1000,
  };
}

serveJobs(run);
