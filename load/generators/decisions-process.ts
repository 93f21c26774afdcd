/**
 * Generator process that requests decisions at a steady or maximum rate. One fifth of the requests
 * require human approval. Each response is validated and its ref is kept, because every decision
 * must appear in the audit log afterward.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { type DecisionInput, type DecisionKind, DIALECTS } from '../data/decision-dialects.js';
import { type KindSamples, KindTally } from '../report/kind-tally.js';
import { seededFractions } from '../report/statistics.js';
import { HttpConnections, type HttpResponse } from './http-connections.js';
import { serveJobs } from './job-process.js';
import { awaitResponses, nowMs, OpenLoop } from './open-loop.js';

export interface DecisionsJob {
  readonly urls: readonly string[];
  readonly dialect: keyof typeof DIALECTS;
  readonly gatewayToken: string;
  /** Total over all servers. */
  readonly connections: number;
  /** If omitted, each connection sends its next request immediately after a response. */
  readonly ratePerSecond?: number;
  readonly warmUpMs: number;
  readonly durationMs: number;
  readonly seed: number;
}

export interface DecisionsResult {
  /** Latencies by expected decision, excluding the warm-up. */
  readonly kinds: KindSamples;
  /** Correct responses, including the warm-up. */
  readonly answered: number;
  /** The audit ref of each correct response, if the server returns one. */
  readonly refs: readonly string[];
  readonly wrong: number;
  readonly firstWrong: string;
  readonly broken: number;
  readonly lateP99Ms: number;
  readonly generatorCpuMs: number;
  readonly elapsedMs: number;
}

/** A request kind: its expected decision and its cumulative share of all requests. */
interface Kind {
  readonly kind: DecisionKind;
  readonly upTo: number;
  readonly differs: Partial<DecisionInput>;
}

const KINDS: readonly Kind[] = [
  { kind: 'allow', upTo: 0.7, differs: {} },
  { kind: 'needs_approval', upTo: 0.9, differs: { amount: 500 } },
  { kind: 'deny', upTo: 1, differs: { tool: 'wipe' } },
];
/** Distinct agents and tools, as in a mid-sized fleet. */
const NAMES = 1_000;
const REF = /"ref":"(ev_[0-9a-f-]{36})"/;

class DecisionsClient {
  readonly tally = new KindTally();
  readonly loop: OpenLoop;
  readonly refs: string[] = [];
  answered = 0;
  wrong = 0;
  firstWrong = '';
  broken = 0;
  out = 0;
  private readonly dialect;
  private readonly servers: HttpConnections[];
  private readonly fraction: () => number;
  private sent = 0;
  private measuring = false;
  private untilMs = 0;

  constructor(private readonly job: DecisionsJob) {
    this.dialect = DIALECTS[job.dialect];
    const each = Math.ceil(job.connections / job.urls.length);
    this.servers = job.urls.map((url) => new HttpConnections(new URL(url), each));
    this.fraction = seededFractions(job.seed);
    this.loop = new OpenLoop(job.ratePerSecond ?? 0, (dueMs) => this.send(dueMs));
  }

  async run(): Promise<number> {
    for (const server of this.servers) await server.fill();
    await this.phase(this.job.warmUpMs);
    this.measuring = true;
    const startedMs = nowMs();
    await this.phase(this.job.durationMs);
    return nowMs() - startedMs;
  }

  stop(): void {
    for (const server of this.servers) server.stop();
  }

  private async phase(durationMs: number): Promise<void> {
    if (this.job.ratePerSecond !== undefined) {
      await this.loop.run(durationMs);
    } else {
      this.untilMs = nowMs() + durationMs;
      for (let n = 0; n < this.job.connections; n += 1) this.send(nowMs());
      await wait(durationMs);
    }
    await awaitResponses(() => this.out);
  }

  private send(dueMs: number): void {
    const n = this.sent;
    this.sent += 1;
    const server = this.servers[n % this.servers.length];
    const drawn = this.fraction();
    const { kind, differs } = KINDS.find(({ upTo }) => drawn < upTo) ?? (KINDS[0] as Kind);
    const body = JSON.stringify(
      this.dialect.body({
        agent: `a${n % NAMES}`,
        tool: `t${n % NAMES}`,
        amount: 5,
        ...differs,
        env: `run-${n}`,
      }),
    );
    this.out += 1;
    const { measuring } = this;
    server?.send({
      text: () => this.text(body),
      answered: (response) => {
        this.out -= 1;
        this.validate(kind, response, measuring ? nowMs() - dueMs : undefined);
        if (this.job.ratePerSecond !== undefined) this.loop.sendDue();
        else if (nowMs() < this.untilMs) this.send(nowMs());
      },
    });
  }

  private text(body: string): string {
    return (
      `POST ${this.dialect.path} HTTP/1.1\r\nhost: load\r\ncontent-type: application/json\r\n` +
      `authorization: Bearer ${this.job.gatewayToken}\r\n` +
      `content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`
    );
  }

  private validate(
    kind: DecisionKind,
    { status, body }: HttpResponse,
    latencyMs: number | undefined,
  ): void {
    const ref = REF.exec(body)?.[1];
    const isRecorded = ref !== undefined || this.job.dialect !== 'halos';
    if (status === 200 && isRecorded && this.dialect.isRight(kind, body)) {
      this.answered += 1;
      if (ref !== undefined) this.refs.push(ref);
      if (latencyMs !== undefined) this.tally.record(kind, latencyMs);
    } else if (status === 0) this.broken += 1;
    else {
      this.wrong += 1;
      if (this.firstWrong === '') this.firstWrong = `${kind}: ${status} ${body}`;
    }
  }
}

async function run(job: DecisionsJob): Promise<DecisionsResult> {
  const client = new DecisionsClient(job);
  const cpuBefore = process.cpuUsage();
  const elapsedMs = await client.run();
  const cpu = process.cpuUsage(cpuBefore);
  client.stop();
  const { tally, answered, refs, wrong, firstWrong, broken, out, loop } = client;
  return {
    kinds: tally.samples(),
    answered,
    refs,
    wrong,
    firstWrong,
    broken: broken + out,
    lateP99Ms: loop.late.percentile(99) / 1000,
    generatorCpuMs: (cpu.user + cpu.system) / 1000,
    elapsedMs,
  };
}

serveJobs(run);
