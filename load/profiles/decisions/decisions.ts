/**
 * Decisions on two replicas, first at a steady rate and then at saturation. Then one replica
 * alternates with the Cerbos policy decision point, whose rate is the target: once with requests
 * that the policies mostly cannot distinguish, and once with all requests distinct. Every decision
 * must appear in the audit log exactly once.
 */
import { randomInt } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import pg from 'pg';
import { policyFiles } from '#test/fixtures/policy-files.js';
import type { DecisionsJob, DecisionsResult } from '../../generators/decisions-process.js';
import { nowMs } from '../../generators/open-loop.js';
import type { LoadOptions } from '../../harness/options.js';
import { preparationMs } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import { ALL_KINDS } from '../../report/kind-tally.js';
import { HALOS, type LoadReport, reportOf, verdict } from '../../report/report.js';
import { type HaloOnPostgres, startOnPostgres } from '../../servers/halo-on-postgres.js';
import { compareWithCerbos } from './decisions-cerbos.js';
import { measureSaturation, rowsOf } from './decisions-saturated.js';

const WARM_UP_MS = 4_000;
const SATURATED_MS = 8_000;
const SEED_MAX = 2 ** 31;
/** The outbox must be drained within this time after the load ends. The chainer ticks every 2 s. */
const CHAINED_WITHIN_MS = 10_000;

export async function runDecisions(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const policy = join(context.directory, 'policy');
  mkdirSync(policy);
  for (const { name, text } of policyFiles()) writeFileSync(join(policy, name), text);
  const halos = await startOnPostgres(options, context, options.replicas, ['--policy-dir', policy]);
  const { databases } = halos;
  const { steady, others, facts, ofCerbos } = await measured(options, halos, policy, context);
  const endedMs = nowMs();
  context.progress('checking that every decision is in the audit log');
  const results = [steady, ...others];
  const url = readFileSync(join(context.directory, `${HALOS}.url`), 'utf8').trim();
  const refs = results.flatMap((result) => result.refs);
  const chained = await inChain(url, refs);
  const rows = rowsOf(steady);
  const all = rows.find(({ kind }) => kind === ALL_KINDS);
  const sum = (count: 'wrong' | 'broken'): number =>
    results.reduce((total, result) => total + result[count], 0);
  const firstWrong = results.map((result) => result.firstWrong).find((text) => text !== '');
  if (firstWrong !== undefined) context.progress(`first incorrect response: ${firstWrong}`);
  return reportOf(options, context, databases, {
    kinds: rows,
    facts: { ...facts, chainedAfterMs: chained.atMs - endedMs },
    verdicts: [
      verdict('responses', all?.answered ?? 0, ['at least', 1, ''], true),
      verdict('incorrect responses', sum('wrong'), ['at most', 0, ''], true),
      verdict('failed or timed out', sum('broken'), ['at most', 0, ''], true),
      verdict('decisions missing from the audit log', chained.missing, ['at most', 0, ''], true),
      verdict('p95 at a steady rate', all?.p95Ms ?? Number.NaN, ['below', 50, ' ms']),
      verdict('p95, stretch target', all?.p95Ms ?? Number.NaN, ['below', 10, ' ms']),
      verdict('p99 at a steady rate', all?.p99Ms ?? Number.NaN, ['below', 100, ' ms']),
      ...(ofCerbos === undefined
        ? []
        : [verdict('decisions/s of one replica / Cerbos', ofCerbos, ['at least', 1, ' ×'])]),
    ],
  });
}

interface MeasuredDecisions {
  readonly steady: DecisionsResult;
  readonly others: readonly DecisionsResult[];
  readonly facts: Readonly<Record<string, number>>;
  readonly ofCerbos: number | undefined;
}

async function measured(
  options: LoadOptions,
  { servers, adminToken, databases }: HaloOnPostgres,
  policy: string,
  context: RunContext,
): Promise<MeasuredDecisions> {
  const urls = servers.map(({ url }) => url);
  const seed = randomInt(SEED_MAX);
  const job: DecisionsJob = {
    urls,
    dialect: 'halos',
    gatewayToken: await newGateway(urls[0] ?? '', adminToken),
    connections: options.connections,
    warmUpMs: preparationMs(WARM_UP_MS, options.durationSeconds),
    durationMs: options.durationSeconds * 1000,
    seed,
  };
  const ratePerSecond = options.rate ?? 0;
  context.progress(`${ratePerSecond} decisions/s for ${options.durationSeconds} s, seed ${seed}`);
  const { result: steady, facts: paced } = await measureSaturation(
    { ...job, ratePerSecond },
    servers,
    databases,
  );
  context.progress('at maximum rate');
  const durationMs = preparationMs(SATURATED_MS, options.durationSeconds);
  const saturating = { ...job, durationMs };
  const fast = await measureSaturation(saturating, servers, databases);
  context.progress('one replica, alternating with Cerbos');
  const [alone, ...rest] = servers;
  if (alone === undefined) throw new Error('No replica is running.');
  for (const server of rest) await server.stop();
  const one = await compareWithCerbos(saturating, alone, databases, policy, context);
  return {
    steady,
    others: [fast.result, ...one.results],
    facts: {
      seed,
      generatorLateP99Ms: steady.lateP99Ms,
      steadyServerCpuUs: paced.serverCpuUs,
      steadyDatabaseCpuUs: paced.databaseCpuUs,
      ...fast.facts,
      ...one.facts,
    },
    ofCerbos: one.ofCerbos,
  };
}

async function newGateway(url: string, adminToken: string): Promise<string> {
  const response = await fetch(`${url}/api/v1/gateways`, {
    method: 'POST',
    headers: { authorization: `Bearer ${adminToken}`, 'content-type': 'application/json' },
    body: JSON.stringify({ name: 'load' }),
  });
  const { token } = (await response.json()) as { token?: string };
  if (token === undefined) throw new Error(`Failed to create a gateway: ${response.status}.`);
  return token;
}

/** Waits until the outbox is empty, then counts the refs missing from the audit log. */
async function inChain(
  url: string,
  refs: readonly string[],
): Promise<{ readonly missing: number; readonly atMs: number }> {
  const client = new pg.Client({ connectionString: url });
  await client.connect();
  try {
    const untilMs = nowMs() + CHAINED_WITHIN_MS;
    for (;;) {
      const { rows } = await client.query('SELECT 1 FROM halo_evidence_outbox LIMIT 1');
      if (rows.length === 0 || nowMs() > untilMs) break;
      await wait(20);
    }
    const atMs = nowMs();
    const { rows } = await client.query<{ found: string }>(
      'SELECT count(*) AS found FROM halo_audit WHERE ref = ANY($1)',
      [refs],
    );
    return { missing: refs.length - Number(rows[0]?.found ?? 0), atMs };
  } finally {
    await client.end();
  }
}
