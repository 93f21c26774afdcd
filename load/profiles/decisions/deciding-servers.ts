/** The replicas of one installation in a decisions run, with a gateway that asks them. */

import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import pg from 'pg';
import { postJson } from '../../data/devices.js';
import type { DecisionsJob, DecisionsResult } from '../../generators/decision-traffic.js';
import { nowMs } from '../../generators/open-loop.js';
import type { LoadOptions } from '../../harness/options.js';
import { preparationMs } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import { explainStalls, type Pause } from '../../harness/stalls/causes.js';
import { recordDuring } from '../../harness/stalls/recording.js';
import { untilVerified, warmUp } from '../../harness/warm-up.js';
import { startBaseline } from '../../servers/baseline-servers.js';
import type { LoadDatabases } from '../../servers/databases.js';
import { startHalo } from '../../servers/halo-servers.js';
import type { ServerProcess } from '../../servers/server-process.js';
import {
  type DecisionsGenerator,
  measureSaturation,
  type SaturationResult,
} from './decisions-saturated.js';
import { totalOf } from './decisions-targets.js';

/** Before each measurement, for its new generator. */
const WARM_UP_MS = 1_000;
/** After 10,000, a decision still costs at least a fifth more than later. */
const WARM_UP_DECISIONS = 24_000;
const WARM_UP_STEP_MS = 3_000;
const SEED_MAX = 2 ** 31;
/** The outbox must be drained within this time after the load ends. The chainer ticks every 2 s. */
const CHAINED_WITHIN_MS = 10_000;
const POLL_MS = 20;

export interface Site {
  readonly options: LoadOptions;
  readonly context: RunContext;
  readonly databases: LoadDatabases;
  /** The policy directory. */
  readonly policy: string;
}

export class DecidingServers {
  /** Of every measurement so far. */
  readonly results: DecisionsResult[] = [];

  private constructor(
    readonly servers: readonly ServerProcess[],
    readonly job: DecisionsJob,
    private readonly databases: LoadDatabases,
    private readonly databaseUrl: string,
  ) {}

  /** They stop when the run ends. */
  static async start(site: Site, name: string, script?: string): Promise<DecidingServers> {
    const { options, context, databases, policy } = site;
    const { replicas, serverArgs } = options;
    const databaseUrlFile = await databases.create(name);
    const { servers, adminToken } = await startHalo({
      name,
      directory: context.directory,
      storage: { backend: 'postgres', databaseUrlFile },
      replicas,
      extraArgs: ['--policy-dir', policy, ...serverArgs],
      ...(script !== undefined && { script }),
    });
    for (const server of servers) context.onEnd(() => server.stop());
    await untilVerified(servers);
    const gateways = `${servers[0]?.url}/api/v1/gateways`;
    const { token } = await postJson<{ token: string }>(gateways, { name: 'load' }, adminToken);
    return DecidingServers.warmedUp(site, servers, databaseUrlFile, token);
  }

  static async startFloor(site: Site): Promise<DecidingServers> {
    const databaseUrlFile = await site.databases.create('floor');
    const args = ['--database-url-file', databaseUrlFile, '--policy-dir', site.policy];
    const server = await startBaseline('decisions-floor', args, site.context);
    return DecidingServers.warmedUp(site, [server], databaseUrlFile, 'none');
  }

  private static async warmedUp(
    { options, context, databases }: Site,
    servers: readonly ServerProcess[],
    databaseUrlFile: string,
    token: string,
  ): Promise<DecidingServers> {
    const { connections, durationSeconds, rate: ratePerSecond = 0 } = options;
    const job: DecisionsJob = {
      urls: servers.map(({ url }) => url),
      dialect: 'halos',
      gatewayToken: token,
      connections,
      warmUpMs: preparationMs(WARM_UP_MS, durationSeconds),
      durationMs: durationSeconds * 1000,
      seed: randomInt(SEED_MAX),
    };
    const databaseUrl = readFileSync(databaseUrlFile, 'utf8').trim();
    const started = new DecidingServers(servers, job, databases, databaseUrl);
    context.progress(`warming up ${servers.map(({ name }) => name).join(' and ')}`);
    // At the run's rate, because the code that runs once per batch needs calls too.
    const step = { ratePerSecond, durationMs: preparationMs(WARM_UP_STEP_MS, durationSeconds) };
    await warmUp(
      WARM_UP_DECISIONS,
      durationSeconds,
      async () => (await started.measure(step)).result,
    );
    return started;
  }

  /** Starts with an empty outbox, so that no earlier measurement's work is counted. */
  async measure(
    differs: Partial<DecisionsJob>,
    generator?: DecisionsGenerator,
  ): Promise<SaturationResult> {
    await this.drained();
    const job = { ...this.job, ...differs };
    const measured = await measureSaturation(job, this.servers, this.databases, generator);
    this.results.push(measured.result);
    return measured;
  }

  /** Measures, and explains each pause. The recording costs the database a little CPU time. */
  measureWithPauses(differs: Partial<DecisionsJob>): Promise<[SaturationResult, Pause[]]> {
    return this.connected(async (client) => {
      // The proxy that simulates a network would delay the recording's statements, and count them.
      const database = this.databases.network ? undefined : client;
      const work = () => this.measure(differs);
      const [measured, recording] = await recordDuring(this.servers, database, work);
      const { result } = measured;
      return [measured, explainStalls(result.stalls ?? [], totalOf(result).p50Ms, recording)];
    });
  }

  drained(): Promise<void> {
    return this.connected(async (client) => {
      const untilMs = nowMs() + CHAINED_WITHIN_MS;
      const isWaiting = async (): Promise<boolean> =>
        (await client.query('SELECT 1 FROM halo_evidence_outbox LIMIT 1')).rows.length > 0;
      while ((await isWaiting()) && nowMs() < untilMs) await wait(POLL_MS);
    });
  }

  async missingFromLog(refs: readonly string[]): Promise<number> {
    await this.drained();
    const query = 'SELECT count(*) AS found FROM halo_audit WHERE ref = ANY($1)';
    const { rows } = await this.connected((client) =>
      client.query<{ found: string }>(query, [refs]),
    );
    return refs.length - Number(rows[0]?.found ?? 0);
  }

  private async connected<Result>(work: (client: pg.Client) => Promise<Result>): Promise<Result> {
    const client = new pg.Client({ connectionString: this.databaseUrl });
    await client.connect();
    try {
      return await work(client);
    } finally {
      await client.end();
    }
  }
}
