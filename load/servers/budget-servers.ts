/**
 * Servers that count usage: Halos and the conventional baseline, which receive the same requests.
 */
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { postJson } from '../data/devices.js';
import type { BudgetsJob } from '../generators/budgets-process.js';
import type { LoadResult } from '../generators/generator.js';
import { JobWorker } from '../generators/job-process.js';
import type { LoadOptions } from '../harness/options.js';
import { type Measurable, type Measured, measureTurns } from '../harness/rounds.js';
import type { RunContext } from '../harness/run-context.js';
import { type LoadDatabases, startDatabasesIfAvailable } from './databases.js';
import { READY_WITHIN_MS, startHalo, storageArgs } from './halo-servers.js';
import { makeHaloStorage } from './halo-store.js';
import { ServerProcess } from './server-process.js';

/** The limit is too high to reach. */
const BUDGETS = 'budgets: [{name: load, unit: requests, period: 30d, limit: 999999999999999}]\n';
/** Every call costs one microusd. */
const SHADOW_CONFIG = `limit: 999999999999999
candidates: [{name: load, url: "http://127.0.0.1:1", model: load, inputPrice: 0,
  outputPrice: 1000000, maxOutputTokens: 1}]
`;
/** A baseline starts in a tenth of a second; the bound is for a busy machine. */
const BASELINE_READY_MS = 60_000;
const JOB_GRACE_MS = 30_000;
/** The API's limit per request. */
const RECORDS_MAX = 1_000;
const TRIES_MAX = 20;
const RETRY_DELAY_MS = 500;

/** A server that counts usage, and the requests to send it. */
export interface BudgetTarget extends Measurable {
  readonly token: string;
  readonly job: Pick<BudgetsJob, 'requestKind' | 'subjects' | 'records'>;
}

/** One run's servers. All stop when the run ends. */
export class BudgetServers {
  /** Acknowledged holds or records, by the sender's token. */
  private readonly answered = new Map<string, number>();
  private jobs = 0;

  private constructor(
    private readonly options: LoadOptions,
    private readonly context: RunContext,
    readonly databases: LoadDatabases | undefined,
    private readonly worker: JobWorker<BudgetsJob, LoadResult>,
  ) {}

  static async start(options: LoadOptions, context: RunContext): Promise<BudgetServers> {
    const databases = await startDatabasesIfAvailable(options, context);
    const worker = new JobWorker<BudgetsJob, LoadResult>('./budgets-process.js');
    context.onEnd(() => worker.stop());
    return new BudgetServers(options, context, databases, worker);
  }

  /** Starts Halos with the budget and a gateway. With several subjects, each starts at usage 1. */
  async halos(name: string, job: BudgetTarget['job']): Promise<BudgetTarget> {
    const { options, context, databases } = this;
    const { directory, progress } = context;
    progress(`starting ${name} on ${options.backend}`);
    const policy = join(directory, `${name}-policy`);
    mkdirSync(policy);
    writeFileSync(join(policy, 'budgets.yaml'), BUDGETS);
    const { servers, adminToken } = await startHalo({
      name,
      directory,
      storage: await makeHaloStorage(options.backend, name.replace('-', '_'), directory, databases),
      replicas: options.replicas,
      extraArgs: ['--policy-dir', policy, ...options.serverArgs],
    });
    for (const server of servers) context.onEnd(() => server.stop());
    const url = servers[0]?.url ?? '';
    const gateway = { name: 'load' };
    const { token } = await postJson<{ token: string }>(
      `${url}/api/v1/gateways`,
      gateway,
      adminToken,
    );
    if (job.subjects > 1) await seedUsage(url, token, job.subjects);
    return { name, servers, token, job };
  }

  /** Starts a shadow worker that reserves one microusd per job and calls no model. */
  async shadow(name: string): Promise<BudgetTarget> {
    const { options, context, databases } = this;
    const { directory, progress } = context;
    progress(`starting ${name} on ${options.backend}`);
    const file = (ending: string, text: string): string => {
      const path = join(directory, `${name}.${ending}`);
      writeFileSync(path, text, { mode: 0o600 });
      return path;
    };
    const token = randomBytes(32).toString('hex');
    const args = [
      '--config-file',
      file('yaml', SHADOW_CONFIG),
      '--job-token-file',
      file('token', token),
      '--listen',
      '127.0.0.1:0',
      ...storageArgs(await makeHaloStorage(options.backend, 'shadow', directory, databases)),
    ];
    const script = fileURLToPath(new URL('./shadow-reserving.js', import.meta.url));
    const ready = { directory, readyWithinMs: READY_WITHIN_MS };
    const server = await ServerProcess.start({ name, script, args, ...ready });
    context.onEnd(() => server.stop());
    return {
      name,
      servers: [server],
      token,
      job: { requestKind: 'reserve', subjects: 1, records: 1 },
    };
  }

  /**
   * Starts Fastify, which runs one statement per hold, record or check. Returns no target on a
   * machine without PostgreSQL.
   */
  async fastify(job: BudgetTarget['job']): Promise<BudgetTarget[]> {
    if (this.databases === undefined) return [];
    const name = 'fastify-pg';
    const urlFile = await this.databases.create('baseline');
    const args = ['--database-url-file', urlFile, '--subjects', String(job.subjects)];
    const server = await this.baseline(name, 'fastify-budgets', args);
    return [{ name, servers: [server], token: 'none', job }];
  }

  async baseline(name: string, script: string, args: readonly string[]): Promise<ServerProcess> {
    const server = await ServerProcess.start({
      name,
      script: fileURLToPath(new URL(`../baselines/${script}.js`, import.meta.url)),
      args,
      directory: this.context.directory,
      readyWithinMs: BASELINE_READY_MS,
    });
    this.context.onEnd(() => server.stop());
    return server;
  }

  async measure(targets: readonly BudgetTarget[]): Promise<Measured[]> {
    const { options, context, databases, worker, answered } = this;
    const runLoad = async (target: BudgetTarget, durationMs: number): Promise<LoadResult> => {
      const { servers, token } = target;
      this.jobs += 1;
      const job: BudgetsJob = {
        ...target.job,
        urls: servers.map(({ url }) => url),
        token,
        connections: options.connections,
        durationMs,
        name: `j${this.jobs}`,
      };
      const result = await worker.run(job, durationMs + JOB_GRACE_MS);
      const right = (result.answered - result.wrong) * target.job.records;
      answered.set(token, (answered.get(token) ?? 0) + right);
      return result;
    };
    return measureTurns(targets, runLoad, {
      roundMs: (options.durationSeconds * 1000) / options.rounds,
      rounds: options.rounds,
      databaseCpuMs: () => databases?.cpuMs() ?? 0,
      progress: context.progress,
    });
  }

  /** The difference between the usage that the servers recorded and what they acknowledged. */
  async miscounted(targets: readonly BudgetTarget[]): Promise<number> {
    let difference = 0;
    for (const { servers, token, job } of targets) {
      const url = servers.at(-1)?.url;
      const { used } =
        job.requestKind === 'reserve'
          ? await shadowUsage(`${url}/api/v1/shadow-budget`, token)
          : await postJson<Used>(`${url}/api/v1/budgets/load/check`, { subject: 's0' }, token);
      difference += Math.abs(used - (this.answered.get(token) ?? 0));
    }
    return difference;
  }
}

interface Used {
  readonly used: number;
}

async function shadowUsage(url: string, token: string): Promise<Used> {
  const response = await fetch(url, { headers: { authorization: `Bearer ${token}` } });
  return (await response.json()) as Used;
}

/** Reports a usage of 1 per subject. Batches are idempotent, so retries are safe. */
async function seedUsage(url: string, token: string, subjects: number): Promise<void> {
  const at = new Date().toISOString();
  for (let first = 0; first < subjects; first += RECORDS_MAX) {
    const records = Array.from({ length: Math.min(RECORDS_MAX, subjects - first) }, (_, index) => {
      return { budget: 'load', subject: `s${first + index}`, amount: 1, at };
    });
    const body = { batchId: `first-${first}`, records };
    for (let tries = 1; ; tries += 1) {
      try {
        await postJson(`${url}/api/v1/usage`, body, token);
        break;
      } catch (error) {
        if (tries === TRIES_MAX) throw error;
        await wait(RETRY_DELAY_MS);
      }
    }
  }
}
