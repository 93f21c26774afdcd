/**
 * Token exchanges at saturation, compared with `oidc-provider`, and with a server that starts with
 * `--subjects` expired replay rows. Workload tokens are signed before each round's clock starts.
 */
import { REPLAY_KIND } from '#actors/agents/replay.js';
import { digestOf } from '#identity/secrets.js';
import type { Store } from '#storage/store.js';
import { exchangeForm, type Form } from '#test/fixtures/agents/issuer.js';
import { PROVIDER_CLIENT } from '#test/fixtures/agents/open-id-provider.js';
import { agentSite } from '#test/fixtures/agents/site.js';
import type { LoadResult } from '../../generators/generator.js';
import { HttpConnections, type HttpResponse } from '../../generators/http-connections.js';
import type { LoadOptions } from '../../harness/options.js';
import {
  cpuRatio,
  type Measurable,
  type Measured,
  measureTurns,
  rateRatio,
} from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import {
  HALOS,
  type LoadReport,
  mandatoryVerdicts,
  reportOf,
  verdict,
} from '../../report/report.js';
import { LatencyHistogram } from '../../report/statistics.js';
import { startBaseline } from '../../servers/baseline-servers.js';
import { LoadDatabases } from '../../servers/databases.js';
import { startHalo } from '../../servers/halo-servers.js';
import { makeHaloStorage, withStore } from '../../servers/halo-store.js';

interface Target extends Measurable {
  readonly path: string;
  /** Unsent requests, kept for the next round. */
  readonly requests: string[];
  form(): Promise<Form>;
}

/**
 * Requests signed in advance per ms of a round. A faster server runs out and ends its round early,
 * which does not affect the measured rate.
 */
const PREPARED_PER_MS = 8;
const ROWS_PER_COMMIT = 2_000;

export async function runTokenExchange(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const { backend, replicas, rounds } = options;
  const { directory, progress } = context;
  const databases = backend === 'postgres' ? await LoadDatabases.start(directory) : undefined;
  if (databases !== undefined) context.onEnd(() => databases.stop());
  const site = agentSite(directory);
  const extraArgs = [...site.options, ...options.serverArgs];
  const form = async (): Promise<Form> => exchangeForm(await site.cluster.token('planner'));
  const halo = async (name: string, expiredRows: number): Promise<Target> => {
    const storage = await makeHaloStorage(backend, name, directory, databases);
    progress(`starting ${name} with ${expiredRows} expired replay rows`);
    await withStore(storage, (store) => addExpiredRows(store, expiredRows));
    const { servers } = await startHalo({ name, directory, storage, replicas, extraArgs });
    for (const server of servers) context.onEnd(() => server.stop());
    return { name, servers, path: '/oauth/token', requests: [], form };
  };
  const servers = [await startBaseline('oidc-provider', [], context)];
  const measured = await measureTurns(
    [
      await halo(HALOS, 0),
      await halo('expired-rows', options.subjects ?? 0),
      {
        name: 'oidc-provider',
        servers,
        path: '/token',
        requests: [],
        form: async () => PROVIDER_CLIENT,
      },
    ],
    (target, durationMs) => requestTokens(target, durationMs, options.connections),
    {
      roundMs: (options.durationSeconds * 1000) / rounds,
      rounds,
      databaseCpuMs: () => databases?.cpuMs() ?? 0,
      progress,
    },
  );
  const [empty, filled, provider] = measured as [Measured, Measured, Measured];
  const facts = {
    ofProvider: rateRatio(empty, provider),
    cpuWithExpiredRows: cpuRatio(filled, empty),
  };
  const verdicts = [
    ...mandatoryVerdicts(measured),
    verdict('throughput / oidc-provider', facts.ofProvider, ['at least', 1, ' times']),
    verdict('CPU with expired rows / without', facts.cpuWithExpiredRows, [
      'at most',
      1.1,
      ' times',
    ]),
  ];
  return reportOf(options, context, databases, { measured, facts, verdicts });
}

async function addExpiredRows(store: Store, count: number): Promise<void> {
  const position = await store.replay([], () => undefined);
  for (let first = 0; first < count; first += ROWS_PER_COMMIT) {
    const length = Math.min(ROWS_PER_COMMIT, count - first);
    const rows = Array.from({ length }, (_, at) => ({
      kind: REPLAY_KIND,
      id: digestOf(`${first + at}`),
    }));
    await store.commit(
      { streams: [], position, rows: rows.map((row) => ({ ...row, isNew: true })) },
      ({ storeTimeMs }) => ({
        documents: rows.map((row) => ({
          op: 'put',
          ...row,
          body: '{}',
          expiresAtMs: storeTimeMs + 1,
        })),
      }),
    );
  }
}

async function requestTokens(
  target: Target,
  durationMs: number,
  connections: number,
): Promise<LoadResult> {
  const cpuBefore = process.cpuUsage();
  const type = 'application/x-www-form-urlencoded';
  const head = `POST ${target.path} HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-type: ${type}`;
  const { requests } = target;
  while (requests.length < durationMs * PREPARED_PER_MS) {
    for (const form of await Promise.all(Array.from({ length: 64 }, () => target.form()))) {
      const body = String(new URLSearchParams(form));
      requests.push(`${head}\r\ncontent-length: ${body.length}\r\n\r\n${body}`);
    }
  }
  const pools = target.servers.map(({ url }) => new HttpConnections(new URL(url), connections));
  const latency = new LatencyHistogram();
  const counts = { answered: 0, errors: 0, wrong: 0, firstWrong: '' };
  const startMs = performance.now();
  const client = async (_: unknown, index: number): Promise<void> => {
    while (requests.length > 0 && performance.now() - startMs < durationMs) {
      const request = requests.pop() ?? '';
      const sentMs = performance.now();
      const { status, body } = await new Promise<HttpResponse>((answered) => {
        pools[index % pools.length]?.send({ text: () => request, answered });
      });
      latency.record((performance.now() - sentMs) * 1000);
      counts[status === 0 ? 'errors' : 'answered'] += 1;
      if (status === 0 || (status === 200 && body.includes('"access_token":"eyJ'))) continue;
      counts.wrong += 1;
      counts.firstWrong ||= `${status} ${body}`;
    }
  };
  await Promise.all(Array.from({ length: connections }, client));
  const elapsedMs = performance.now() - startMs;
  for (const pool of pools) pool.stop();
  const { user, system } = process.cpuUsage(cpuBefore);
  return {
    ...counts,
    elapsedMs,
    latency: latency.samples(),
    generatorCpuMs: (user + system) / 1000,
  };
}
