/**
 * Durable audit event throughput: many concurrent single-event writes, group-committed as by two
 * actors' write queues, compared with one `INSERT` per transaction from as many clients on the same
 * PostgreSQL. Runs in one process, because it measures the capacity of one server thread.
 */
import { parseKeyring } from '#audit/format/keyring.js';
import { openEvidenceTables } from '../../baselines/evidence-tables.js';
import { type ClientsResult, runClients } from '../../generators/clients-in-process.js';
import type { LoadOptions } from '../../harness/options.js';
import { preparationMs, WARM_UP_MS } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import { type LoadReport, reportOf, verdict } from '../../report/report.js';
import { median } from '../../report/statistics.js';
import { chainVerdicts, fillOutbox, startEvidence } from '../../servers/evidence-on-postgres.js';
import { openRecordingActor } from '../../servers/recording-lane.js';

export async function runEnqueue(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const { connections: clients, rounds } = options;
  const halos = await startEvidence(context);
  const { databases, pem, event } = halos;
  // An empty audit log cannot be verified.
  await fillOutbox(halos, 1, 1);
  await halos.store.evidence.drain(1);
  const queues = await Promise.all(
    Array.from({ length: WRITE_QUEUES }, () => openRecordingActor(halos.store)),
  );
  context.onEnd(async () => void (await Promise.all(queues.map((lane) => lane.close()))));
  const key = parseKeyring(pem).current;
  const pooled = await openEvidenceTables(context, databases, key, POOL, 'pooled');
  const direct = await openEvidenceTables(context, databases, key, clients, 'direct');
  let ordinal = 0;
  const next = (): number => {
    ordinal += 1;
    return ordinal;
  };
  let recorded = 0;
  const targets = {
    lane: async (client: number) => {
      await queues[client % WRITE_QUEUES]?.record(event(next()));
      recorded += 1;
    },
    pooled: () => pooled.insert(event(next())),
    direct: () => direct.insert(event(next())),
  };
  for (const [name, act] of Object.entries(targets)) {
    context.progress(`warming up ${name}`);
    await runClients(clients, preparationMs(WARM_UP_MS, options.durationSeconds), act);
  }
  const roundMs = (options.durationSeconds * 1000) / rounds;
  const measured: Record<keyof typeof targets, ClientsResult>[] = [];
  for (let round = 0; round < rounds; round += 1) {
    context.progress(`round ${round + 1} of ${rounds}`);
    measured.push({
      lane: await runClients(clients, roundMs, targets.lane),
      pooled: await runClients(clients, roundMs, targets.pooled),
      direct: await runClients(clients, roundMs, targets.direct),
    });
  }
  const facts = factsOf(measured);
  const verdicts = [
    verdict('throughput / one INSERT each', facts.ofBaseline, ['at least', 4, ' times']),
    verdict('durable, p95', facts.laneP95Ms, ['below', 20, ' ms']),
    ...(await chainVerdicts(halos, { pending: recorded })),
  ];
  return reportOf(options, context, databases, { facts, verdicts });
}

/** Like two actors on one thread: one runs while the other waits for its commit. */
const WRITE_QUEUES = 2;
/** A typical pool size. The other baseline has one connection per client. */
const POOL = 16;

type Facts = Record<
  | 'lanePerSecond'
  | 'laneP50Ms'
  | 'laneP95Ms'
  | 'laneP99Ms'
  | 'baselinePerSecond'
  | 'baselineP95Ms'
  | 'ofBaseline',
  number
>;

/** Each round compares with the faster of the two baselines. */
function factsOf(
  rounds: readonly Readonly<Record<'lane' | 'pooled' | 'direct', ClientsResult>>[],
): Facts {
  const faster = rounds.map(({ pooled, direct }) =>
    pooled.perSecond > direct.perSecond ? pooled : direct,
  );
  const middle = (pick: (result: ClientsResult) => number): number =>
    median(rounds.map(({ lane }) => pick(lane)));
  return {
    lanePerSecond: middle(({ perSecond }) => perSecond),
    laneP50Ms: middle(({ p50Ms }) => p50Ms),
    laneP95Ms: middle(({ p95Ms }) => p95Ms),
    laneP99Ms: middle(({ p99Ms }) => p99Ms),
    baselinePerSecond: median(faster.map(({ perSecond }) => perSecond)),
    baselineP95Ms: median(faster.map(({ p95Ms }) => p95Ms)),
    ofBaseline: median(
      rounds.map(({ lane }, round) => lane.perSecond / (faster[round]?.perSecond ?? Number.NaN)),
    ),
  };
}
