/**
 * Generator process that sends a request mix either at maximum rate over a few connections, to
 * measure capacity, or above capacity over many. A response counts as accepted, rejected with 503
 * `overloaded`, or incorrect.
 */
import { setTimeout as wait } from 'node:timers/promises';
import { DEVICE_AUTH_PATH, type LoadDevice } from '../data/devices.js';
import { usageOf } from '../harness/process-usage.js';
import { type KindSamples, KindTally } from '../report/kind-tally.js';
import { LatencyHistogram, seededFractions } from '../report/statistics.js';
import { HttpConnections, type HttpResponse } from './http-connections.js';
import { serveJobs } from './job-process.js';
import { awaitResponses, nowMs, OpenLoop } from './open-loop.js';

export interface OverloadJob {
  readonly url: string;
  readonly adminToken: string;
  readonly devices: readonly LoadDevice[];
  /** The ID of the first device in the device list. */
  readonly firstId: string;
  readonly connections: number;
  readonly durationMs: number;
  /** If omitted, each connection sends its next request immediately after a response. */
  readonly ratePerSecond?: number;
  /** Warm-up requests are validated but not measured. */
  readonly warmUpMs: number;
  /** The process whose CPU time is measured. */
  readonly serverPid: number;
  readonly seed: number;
}

export interface OverloadResult {
  /** Keyed by `Kind`, with the suffix `, refused` for rejected requests. */
  readonly kinds: KindSamples;
  readonly accepted: number;
  readonly refused: number;
  readonly wrong: number;
  readonly firstWrong: string;
  readonly broken: number;
  readonly lateP99Ms: number;
  /** How long received responses waited for this process to read earlier ones. */
  readonly unreadP99Ms: number;
  /** Requests still queued at the end, which means that the generator had too few connections. */
  readonly inLine: number;
  readonly generatorCpuMs: number;
  readonly serverCpuMs: number;
  readonly elapsedMs: number;
}

/**
 * A request must cost the server much more than it costs the generator (about 25 µs), or one core
 * cannot offer twice what another serves. So most requests are the costlier admin reads: one
 * device, or a page of devices.
 */
const MIX = [
  [0.25, 'authenticate'],
  [0.6, 'look up'],
  [1, 'list'],
] as const;
type Kind = (typeof MIX)[number][1];
const PAGE = 20;
/**
 * Warm-up phases, as fractions of the warm-up time and of the rate. Before JIT compilation, the
 * generator takes up to 0.3 s to read responses, which would count as server latency, so the first
 * phase also exercises rejections. The second runs at half the server's capacity to drain its
 * queues.
 */
const WARM_UP = [
  [0.75, 1],
  [0.25, 0.25],
] as const;
/** The start of an overload is not measured, because the server absorbs it as a burst. */
const ONSET_MS = 1_000;

class Overload {
  tally = new KindTally();
  late = new LatencyHistogram();
  readonly unread = new LatencyHistogram();
  readonly connections: HttpConnections;
  wrong = 0;
  firstWrong = '';
  broken = 0;
  out = 0;
  private readonly fraction: () => number;
  private readonly pageBegin: string;
  private readsSinceMs: number | undefined;
  private loop: OpenLoop | undefined;
  private closedUntilMs = 0;

  constructor(private readonly job: OverloadJob) {
    this.fraction = seededFractions(job.seed);
    this.pageBegin = `{"items":[{"id":"${job.firstId}"`;
    this.connections = new HttpConnections(new URL(job.url), job.connections);
  }

  /** `part` scales the job's rate, if it has one. */
  async run(durationMs: number, part: number): Promise<void> {
    const { ratePerSecond, connections } = this.job;
    if (ratePerSecond === undefined) {
      this.closedUntilMs = nowMs() + durationMs;
      for (let connection = 0; connection < connections; connection += 1) this.send(nowMs());
      await wait(durationMs);
    } else {
      this.loop = new OpenLoop(ratePerSecond * part, (dueMs) => this.send(dueMs));
      await this.loop.run(durationMs);
      this.late = this.loop.late;
    }
  }

  private send(dueMs: number): void {
    const { devices } = this.job;
    const device = devices[Math.floor(this.fraction() * devices.length)];
    if (device === undefined) return;
    const kind = this.draw();
    this.out += 1;
    this.connections.send({
      text: () => this.text(device, kind),
      answered: (response) => {
        this.out -= 1;
        const now = nowMs();
        this.noteUnread(now);
        this.validate(kind, response, device, now - dueMs);
        if (this.loop !== undefined) this.loop.sendDue();
        else if (nowMs() < this.closedUntilMs) this.send(nowMs());
      },
    });
  }

  /**
   * Records how long a response waited since the first read of this event-loop iteration, by which
   * time most of the iteration's responses had arrived.
   */
  private noteUnread(now: number): void {
    if (this.readsSinceMs === undefined) {
      this.readsSinceMs = now;
      setImmediate(() => {
        this.readsSinceMs = undefined;
      });
    }
    this.unread.record((now - this.readsSinceMs) * 1000);
  }

  private draw(): Kind {
    const drawn = this.fraction();
    return (MIX.find(([upTo]) => drawn < upTo) ?? MIX[0])[1];
  }

  private text({ id, credential }: LoadDevice, kind: Kind): string {
    const path = {
      authenticate: DEVICE_AUTH_PATH,
      'look up': `/api/v1/devices/${id}`,
      list: `/api/v1/devices?limit=${PAGE}`,
    }[kind];
    const token = kind === 'authenticate' ? credential : this.job.adminToken;
    return `GET ${path} HTTP/1.1\r\nhost: load\r\nauthorization: Bearer ${token}\r\n\r\n`;
  }

  private validate(
    kind: Kind,
    response: HttpResponse,
    device: LoadDevice,
    latencyMs: number,
  ): void {
    const { status, body } = response;
    const isRight =
      kind === 'list' ? body.startsWith(this.pageBegin) : body.includes(`"id":"${device.id}"`);
    if (status === 200 && isRight) this.tally.record(kind, latencyMs);
    else if (status === 503 && body.includes('"code":"overloaded"'))
      this.tally.record(`${kind}, refused`, latencyMs);
    else if (status === 0) this.broken += 1;
    else {
      this.wrong += 1;
      if (this.firstWrong === '') this.firstWrong = `${kind}: ${status} ${body}`;
    }
  }
}

async function run(job: OverloadJob): Promise<OverloadResult> {
  const overload = new Overload(job);
  await overload.connections.fill();
  for (const [part, rate] of WARM_UP) {
    await overload.run(job.warmUpMs * part, rate);
    await awaitResponses(() => overload.out);
  }
  await overload.run(Math.min(ONSET_MS, job.warmUpMs), 1);
  overload.tally = new KindTally();
  overload.unread.clear();
  const cpuBefore = process.cpuUsage();
  const serverBeforeMs = usageOf(job.serverPid).cpuMs;
  const startedMs = nowMs();
  await overload.run(job.durationMs, 1);
  const elapsedMs = nowMs() - startedMs;
  const cpu = process.cpuUsage(cpuBefore);
  const serverCpuMs = usageOf(job.serverPid).cpuMs - serverBeforeMs;
  const { inLine } = overload.connections;
  await awaitResponses(() => overload.out);
  overload.connections.stop();
  const { wrong, firstWrong, broken, out, tally, late, unread } = overload;
  const count = (suffix: string): number =>
    MIX.reduce((sum, [, kind]) => sum + tally.count(kind + suffix), 0);
  return {
    kinds: tally.samples(),
    accepted: count(''),
    refused: count(', refused'),
    wrong,
    firstWrong,
    broken: broken + out,
    lateP99Ms: late.percentile(99) / 1000,
    unreadP99Ms: unread.percentile(99) / 1000,
    inLine,
    generatorCpuMs: (cpu.user + cpu.system) / 1000,
    serverCpuMs,
    elapsedMs,
  };
}

serveJobs(run);
