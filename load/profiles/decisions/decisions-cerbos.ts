/**
 * Compares one Halos server with the Cerbos policy decision point, alternating the same requests at
 * maximum rate. Halos's audit event is durable before it responds and is signed shortly afterward;
 * Cerbos writes its log to a file as it goes.
 */
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { DecisionsJob, DecisionsResult } from '../../generators/decision-traffic.js';
import { nowMs } from '../../generators/open-loop.js';
import type { RunContext } from '../../harness/run-context.js';
import { sampleOf } from '../../harness/server-metrics.js';
import { median } from '../../report/statistics.js';
import type { LoadDatabases } from '../../servers/databases.js';
import { ServerProcess } from '../../servers/server-process.js';
import {
  measureSaturation,
  type SaturatedFacts,
  type SaturationResult,
} from './decisions-saturated.js';

const ROUNDS = 3;
const READY_WITHIN_MS = 20_000;
const PACKAGE = '@cerbos/cerbos-linux-x64';

/**
 * A policy that reads all of `env`, which differs in every request, so nothing is cached. Without
 * it, the policy engine evaluates only a few distinct requests.
 */
const UNCACHEABLE_POLICY = `@id("each-is-another")
forbid (principal, action == Action::"tool:call", resource)
when { context has env && context.env == context.caller.id };
`;
const POLICY_POLL_MS = 100;
const EVALUATIONS = 'halo_policy_evaluations_total';
const ACCEPTED = 'halo_policy_accepted_total';

/** Medians over the rounds. If Cerbos is not installed, only Halos's figures are present. */
export interface CerbosComparison {
  readonly facts: Readonly<Record<string, number>>;
  /** Halos's decisions/s divided by Cerbos's: the median of the per-round ratios. */
  readonly ofCerbos: number | undefined;
  readonly results: readonly DecisionsResult[];
}

/** `policy` is the server's policy directory. */
export async function compareWithCerbos(
  job: DecisionsJob,
  server: ServerProcess,
  databases: LoadDatabases,
  policy: string,
  context: RunContext,
): Promise<CerbosComparison> {
  const cerbos = await startCerbos(context);
  const rounds = (): Promise<Rounds> => inTurn(job, server, databases, cerbos);
  const few = await rounds();
  const ours = {
    oneServerPerSecond: few.ours('saturatedPerSecond'),
    oneServerP99Ms: few.ours('saturatedP99Ms'),
    oneServerCpuUs: few.ours('serverCpuUs'),
    oneServerDatabaseCpuUs: few.ours('databaseCpuUs'),
  };
  if (cerbos === undefined) return { facts: ours, ofCerbos: undefined, results: few.results };
  await addPolicyFile(server, join(policy, 'each.cedar'), UNCACHEABLE_POLICY);
  const before = await metricOf(server, EVALUATIONS);
  const each = await rounds();
  const evaluated = (await metricOf(server, EVALUATIONS)) - before;
  const { answered } = each;
  if (!(evaluated >= answered)) {
    throw new Error(`Of ${answered} uncached decisions, only ${evaluated} missed the cache.`);
  }
  return {
    facts: {
      ...ours,
      cerbosPerSecond: few.theirs('saturatedPerSecond'),
      cerbosP99Ms: few.theirs('saturatedP99Ms'),
      cerbosCpuUs: few.theirs('serverCpuUs'),
      eachAnotherPerSecond: each.ours('saturatedPerSecond'),
      eachAnotherCpuUs: each.ours('serverCpuUs'),
      eachAnotherOfCerbos: each.ofTheirs,
    },
    ofCerbos: few.ofTheirs,
    results: [...few.results, ...each.results],
  };
}

/** Medians over the rounds. `ofTheirs` is the median per-round ratio of decisions/s. */
interface Rounds {
  ours(fact: keyof SaturatedFacts): number;
  theirs(fact: keyof SaturatedFacts): number;
  readonly ofTheirs: number;
  /** The number of Halos's decisions. */
  readonly answered: number;
  readonly results: readonly DecisionsResult[];
}

async function inTurn(
  job: DecisionsJob,
  server: ServerProcess,
  databases: LoadDatabases,
  cerbos: ServerProcess | undefined,
): Promise<Rounds> {
  const ours: SaturationResult[] = [];
  const theirs: SaturationResult[] = [];
  for (let round = 0; round < (cerbos === undefined ? 1 : ROUNDS); round += 1) {
    ours.push(await measureSaturation({ ...job, urls: [server.url] }, [server], databases));
    if (cerbos === undefined) continue;
    theirs.push(
      await measureSaturation({ ...job, urls: [cerbos.url], dialect: 'cerbos' }, [cerbos]),
    );
  }
  const of = (all: readonly SaturationResult[], fact: keyof SaturatedFacts): number =>
    median(all.map(({ facts }) => facts[fact]));
  const ratios = theirs.map(({ facts }, round) => {
    return (ours[round]?.facts.saturatedPerSecond ?? Number.NaN) / facts.saturatedPerSecond;
  });
  return {
    ours: (fact) => of(ours, fact),
    theirs: (fact) => of(theirs, fact),
    ofTheirs: median(ratios),
    results: [...ours, ...theirs].map(({ result }) => result),
    answered: ours.reduce((sum, { result }) => sum + result.answered, 0),
  };
}

async function metricOf({ ready }: ServerProcess, name: string): Promise<number> {
  return sampleOf(await (await fetch(`${ready.metricsUrl}/metrics`)).text(), name);
}

/** Adds a policy file and waits until the server has loaded it. */
async function addPolicyFile(server: ServerProcess, file: string, text: string): Promise<void> {
  const accepted = (): Promise<number> => metricOf(server, ACCEPTED);
  const before = await accepted();
  writeFileSync(file, text);
  const untilMs = nowMs() + READY_WITHIN_MS;
  while ((await accepted()) === before) {
    if (nowMs() > untilMs) throw new Error('The server did not load the new policy.');
    await wait(POLICY_POLL_MS);
  }
}

/** Returns undefined if Cerbos is not installed. It is not a dependency. */
async function startCerbos(context: RunContext): Promise<ServerProcess | undefined> {
  const binary = cerbosBinary();
  if (binary === undefined) {
    context.progress(`to compare with Cerbos: npm install --no-save ${PACKAGE}`);
    return undefined;
  }
  const { directory } = context;
  const server = await ServerProcess.start({
    name: 'cerbos',
    script: fileURLToPath(new URL('../../baselines/cerbos.js', import.meta.url)),
    args: ['--binary', binary, '--directory', directory],
    directory,
    readyWithinMs: READY_WITHIN_MS,
  });
  context.onEnd(() => server.stop());
  return server;
}

function cerbosBinary(): string | undefined {
  try {
    const manifest = createRequire(import.meta.url).resolve(`${PACKAGE}/package.json`);
    return join(dirname(manifest), 'cerbos-linux-x64');
  } catch {
    return undefined;
  }
}
