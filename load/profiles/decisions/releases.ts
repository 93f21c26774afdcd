/**
 * The cost of experiments, in alternating rounds: reports compared with usage batches, OpenFeature
 * evaluations with budget checks, ticks with few and with many rows, and device authentication with
 * and without ticks.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { ROWS_MAX } from '#actors/reports/state.js';
import { REPORTERS } from '#client/releases/assignment.js';
import { DEVICE_AUTH_PATH, enrollDevices, postJson } from '../../data/devices.js';
import { HttpConnections, type HttpResponse } from '../../generators/http-connections.js';
import { nowMs } from '../../generators/open-loop.js';
import type { LoadOptions } from '../../harness/options.js';
import type { RunContext } from '../../harness/run-context.js';
import { sampleOf, sumOf } from '../../harness/server-metrics.js';
import { type LoadReport, reportOf, verdict } from '../../report/report.js';
import { median, percentileOf } from '../../report/statistics.js';
import { LoadDatabases } from '../../servers/databases.js';
import { startHalo } from '../../servers/halo-servers.js';
import { makeHaloStorage } from '../../servers/halo-store.js';
import type { ServerProcess } from '../../servers/server-process.js';

const BUDGETS = 'budgets: [{name: load, unit: requests, period: 30d, limit: 999999999999999}]';
const RELEASES = `releases:
  - id: load
    current: a
    metrics: {errors: {}}
    experiment: {name: try-b, candidate: b, share: 0.5, min: 7d, max: 14d}
`;
/** Fifty times the default rate, so that even a short slice contains ticks. */
const TICK_MS = 100;
/** Measurements per round: three pairs. */
const SLICES = 6;

type Call = readonly [request: string, body?: object];

/** One server with its own storage. */
class Site {
  /** Responses other than 200. */
  wrong = 0;
  private token = '';
  private credential = '';
  private sent = 0;
  private readonly http: HttpConnections;

  constructor(
    private readonly server: ServerProcess,
    private readonly connections: number,
    private readonly databases: LoadDatabases | undefined,
  ) {
    this.http = new HttpConnections(new URL(server.url), connections);
  }

  async prepare(adminToken: string): Promise<void> {
    const { url } = this.server;
    const gateways = `${url}/api/v1/gateways`;
    this.token = (await postJson<{ token: string }>(gateways, { name: 'load' }, adminToken)).token;
    this.credential = (await enrollDevices(url, adminToken, 1))[0]?.credential ?? '';
  }

  /** Waits for the controller to start the experiment. */
  async run(): Promise<string> {
    for (; ; await wait(TICK_MS)) {
      const { body } = await this.send(['GET /api/v1/releases'], this.token);
      const run = JSON.parse(body).items?.[0]?.run;
      if (run !== undefined) return run;
    }
  }

  /**
   * Sends on every connection while `more` returns true. `callOf` gets an increasing serial number.
   * Returns the latencies.
   */
  async saturate(
    more: (count: number) => boolean,
    callOf: (serial: number) => Call,
    token = this.token,
  ): Promise<number[]> {
    const latenciesMs: number[] = [];
    let count = 0;
    const worker = async (): Promise<void> => {
      while (more(count)) {
        count += 1;
        this.sent += 1;
        const startMs = nowMs();
        if ((await this.send(callOf(this.sent), token)).status !== 200) this.wrong += 1;
        latenciesMs.push(nowMs() - startMs);
      }
    };
    await Promise.all(Array.from({ length: this.connections }, worker));
    return latenciesMs;
  }

  /** CPU time per request, of server and database together, in µs. */
  async cpuUs(callOf: (serial: number) => Call, durationMs: number): Promise<number> {
    const cpuMs = (): number => this.server.usage().cpuMs + (this.databases?.cpuMs() ?? 0);
    const before = cpuMs();
    const { length } = await this.saturate(during(durationMs), callOf);
    return ((cpuMs() - before) * 1000) / length;
  }

  async authP95Ms(durationMs: number): Promise<number> {
    const callOf = (): Call => [`GET ${DEVICE_AUTH_PATH}`];
    return percentileOf(await this.saturate(during(durationMs), callOf, this.credential), 95);
  }

  /** The mean duration of the next ticks. */
  async tickMs(count: number): Promise<number> {
    const read = async () => {
      const text = await (await fetch(`${this.server.ready.metricsUrl}/metrics`)).text();
      const total = (name: string): number => sampleOf(text, name) || sumOf(text, name);
      const ticks = total('halo_controller_ticks_total');
      return { ticks, ms: total('halo_controller_tick_seconds_total') * 1000 };
    };
    const before = await read();
    for (;;) {
      await wait(count * TICK_MS);
      const { ticks, ms } = await read();
      if (ticks > before.ticks) return (ms - before.ms) / (ticks - before.ticks);
    }
  }

  stop(): Promise<unknown> {
    this.http.stop();
    return this.server.stop();
  }

  private send([request, sent]: Call, token: string): Promise<HttpResponse> {
    return this.http.call(request, token, sent);
  }
}

function during(durationMs: number): () => boolean {
  const untilMs = nowMs() + durationMs;
  return () => nowMs() < untilMs;
}

/** Consecutive serial numbers cycle through `rows` report rows. */
function reportTo(run: string, rows: number): (serial: number) => Call {
  return (sequence) => {
    const row = sequence % rows;
    const arm = { count: sequence, sums: { errors: 0 } };
    const instance = `i${Math.floor(row / REPORTERS)}`;
    const body = { instance, sequence, arms: { current: arm, candidate: arm } };
    return [`PUT /api/v1/reports/${run}/${row % REPORTERS}`, body];
  };
}

const usage = (serial: number): Call => {
  const record = { budget: 'load', subject: 's0', amount: 1, at: new Date().toISOString() };
  return ['POST /api/v1/usage', { batchId: `b${serial}`, records: [record] }];
};
const check = (): Call => ['POST /api/v1/budgets/load/check', { subject: 's0' }];
const evaluation = (serial: number): Call => [
  'POST /ofrep/v1/evaluate/flags/load',
  { context: { targetingKey: `u${serial}` } },
];

export async function runReleases(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const { directory } = context;
  const { backend, connections, rounds } = options;
  const databases = backend === 'postgres' ? await LoadDatabases.start(directory) : undefined;
  if (databases !== undefined) context.onEnd(() => databases.stop());
  const open = async (name: string, releases: string, args: string[]): Promise<Site> => {
    const policy = join(directory, `${name}-policy`);
    mkdirSync(policy);
    writeFileSync(join(policy, 'budgets.yaml'), BUDGETS);
    writeFileSync(join(policy, 'releases.yaml'), releases);
    const storage = await makeHaloStorage(backend, name, directory, databases);
    const extraArgs = ['--policy-dir', policy, ...args, ...options.serverArgs];
    const started = await startHalo({ name, directory, storage, replicas: 1, extraArgs });
    const site = new Site(started.servers[0] as ServerProcess, connections, databases);
    context.onEnd(async () => void (await site.stop()));
    await site.prepare(started.adminToken);
    return site;
  };
  const idle = await open('no_releases', 'releases: []', []);
  const site = await open('experiment', RELEASES, ['--release-tick', `${TICK_MS}ms`]);
  const run = await site.run();
  const tickWith = async (rows: number): Promise<number> => {
    context.progress(`reporting ${rows} rows`);
    await site.saturate((count) => count < rows, reportTo(run, rows));
    // The first ticks store the new verdict.
    await site.tickMs(5);
    return site.tickMs(20);
  };
  const fewMs = await tickWith(ROWS_MAX / 10);
  const tickMs = await tickWith(ROWS_MAX);
  const sliceMs = (options.durationSeconds * 1000) / rounds / SLICES;
  const round = async () => ({
    report:
      (await site.cpuUs(reportTo(run, ROWS_MAX), sliceMs)) / (await site.cpuUs(usage, sliceMs)),
    ofrep: (await site.cpuUs(evaluation, sliceMs)) / (await site.cpuUs(check, sliceMs)),
    auth: (await site.authP95Ms(sliceMs)) / (await idle.authP95Ms(sliceMs)),
  });
  context.progress(`a warm-up, then ${rounds} rounds`);
  await round();
  const all: Awaited<ReturnType<typeof round>>[] = [];
  while (all.length < rounds) all.push(await round());
  const facts = {
    reportOfUsage: median(all.map(({ report }) => report)),
    ofrepOfCheck: median(all.map(({ ofrep }) => ofrep)),
    tickMs,
    manyRowsOfFew: tickMs / fewMs,
    authOfIdle: median(all.map(({ auth }) => auth)),
  };
  return reportOf(options, context, databases, {
    facts,
    verdicts: [
      verdict('incorrect responses', idle.wrong + site.wrong, ['at most', 0, ''], true),
      verdict('report CPU / usage batch', facts.reportOfUsage, ['at most', 2, ' ×']),
      verdict('OFREP CPU / budget check', facts.ofrepOfCheck, ['at most', 2, ' ×']),
      verdict('tick, 10,000 rows / 1,000', facts.manyRowsOfFew, ['at most', 12, ' ×']),
      verdict('device-auth p95, ticks / none', facts.authOfIdle, ['at most', 1.2, ' ×']),
    ],
  });
}
