/** Generator process that requests decisions at an evenly paced or maximum rate. */
import { setTimeout as wait } from 'node:timers/promises';
import { type DecisionsJob, type DecisionsResult, DecisionTraffic } from './decision-traffic.js';
import { HttpConnections } from './http-connections.js';
import { serveJobs } from './job-process.js';
import { awaitResponses, nowMs, OpenLoop } from './open-loop.js';
import { StallList } from './stalls.js';

class DecisionsClient {
  readonly traffic: DecisionTraffic;
  readonly loop: OpenLoop;
  readonly slow = new StallList();
  out = 0;
  private readonly servers: HttpConnections[];
  private measuring = false;
  private untilMs = 0;

  constructor(private readonly job: DecisionsJob) {
    this.traffic = new DecisionTraffic(job);
    const each = Math.ceil(job.connections / job.urls.length);
    this.servers = job.urls.map((url) => new HttpConnections(new URL(url), each));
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
    const server = this.servers[this.traffic.sent % this.servers.length];
    const { kind, body } = this.traffic.next();
    this.out += 1;
    const { measuring } = this;
    const sentMs = nowMs();
    server?.send({
      text: () => this.text(body),
      answered: (response) => {
        this.out -= 1;
        const answeredMs = nowMs();
        const latencyMs = measuring ? answeredMs - dueMs : undefined;
        if (measuring) this.slow.record(dueMs, sentMs, answeredMs);
        this.traffic.check(kind, response.status, response.body, latencyMs);
        if (this.job.ratePerSecond !== undefined) this.loop.sendDue();
        else if (nowMs() < this.untilMs) this.send(nowMs());
      },
    });
  }

  private text(body: string): string {
    return (
      `POST ${this.traffic.dialect.path} HTTP/1.1\r\nhost: load\r\n` +
      'content-type: application/json\r\n' +
      `authorization: Bearer ${this.job.gatewayToken}\r\n` +
      `content-length: ${Buffer.byteLength(body)}\r\n\r\n${body}`
    );
  }
}

async function run(job: DecisionsJob): Promise<DecisionsResult> {
  const client = new DecisionsClient(job);
  const elapsedMs = await client.run();
  client.stop();
  const lateP99Ms = client.loop.late.percentile(99) / 1000;
  return { ...client.traffic.result(elapsedMs, client.out, lateP99Ms), stalls: client.slow.stalls };
}

serveJobs(run);
