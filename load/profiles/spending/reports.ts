/**
 * Times the requests of the Spend, Activity, user, agent and team screens, with 400 days of totals
 * and a thousand calls per user. Also measures admissions while the largest report runs
 * continuously.
 */

import { openCallStore } from '#actors/calls/actor.js';
import type { RecordedCall } from '#actors/calls/contract.js';
import { TOTALS_DAYS } from '#actors/calls/records/call-store.js';
import { dailyTotals } from '#actors/calls/state.js';
import { Days } from '#actors/calls/totals/days.js';
import { systemClock } from '#runtime/time/clock.js';
import { DAY_MS } from '#runtime/time/units.js';
import type { Store } from '#storage/store.js';
import { postJson } from '../../data/devices.js';
import { sendCalls } from '../../generators/model-calls.js';
import type { LoadOptions } from '../../harness/options.js';
import { measureTurns } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import { figure } from '../../report/figures.js';
import { type LoadReport, mandatoryVerdicts, reportOf, verdict } from '../../report/report.js';
import { LoadDatabases } from '../../servers/databases.js';
import { startHalo } from '../../servers/halo-servers.js';
import { makeHaloStorage, seedDevices, withStore } from '../../servers/halo-store.js';
import type { ServerProcess } from '../../servers/server-process.js';

const CALLS_PER_USER = 1_000;
const CALLS_PER_SESSION = 50;
const CALLS_PER_BATCH = 2_000;
const TEAMS = 20;
/** Every user calls each of them on every day. */
const MODELS = ['large', 'medium', 'small'];
const SCREEN_REQUESTS = [
  'spend?by=user&top=50',
  'spend?by=day,user&top=6',
  'spend?by=day,model&top=6&user=user-7',
  'spend?by=day,user&top=6&team=team-7',
  'spend?by=day,model&top=6&agent=agent-1',
  'calls?limit=50',
  'calls?limit=50&outcome=failed',
  'calls?limit=50&outcome=killed&team=team-7',
  'calls?limit=50&outcome=failed&user=user-7',
  // No call matches both.
  'calls?limit=50&team=team-8&agent=agent-1',
  'calls?limit=50&requestId=req_77',
  'calls?limit=50&session=session-7-3&user=user-7',
  'calls/sessions?limit=5&user=user-7',
  'calls/sessions?limit=5&team=team-7',
  'calls/sessions?limit=5&agent=agent-1',
];
const LARGEST = `spend?by=user&days=${TOTALS_DAYS}`;

function callOf(index: number, users: number, atMs: number): RecordedCall {
  const user = index % users;
  const turn = Math.floor(index / users);
  return {
    requestId: `req_${index}`,
    atMs,
    kind: 'model',
    status: 200,
    durationMs: 9_000,
    outcome: index % 97 === 0 ? 'provider_error' : 'ok',
    user: `user-${user}`,
    team: `team-${user % TEAMS}`,
    agent: `agent-${user % 2}`,
    session: `session-${user}-${Math.floor(turn / CALLS_PER_SESSION)}`,
    model: MODELS[turn % MODELS.length] as string,
    provider: 'anthropic',
    inputTokens: 60_000,
    cachedTokens: 55_000,
    outputTokens: 700,
    microusd: 50_000 + user,
  };
}

async function seed(store: Store, users: number): Promise<void> {
  const calls = openCallStore(store, systemClock);
  const days = new Days('UTC');
  const nowMs = systemClock.wallMs();
  for (let ago = TOTALS_DAYS - 1; ago >= 0; ago -= 1) {
    const length = users * MODELS.length;
    const ofDay = Array.from({ length }, (_, at) => callOf(at, users, nowMs - ago * DAY_MS));
    await calls.add({ batchId: undefined, records: [], totals: dailyTotals(ofDay, days) });
  }
  const count = users * CALLS_PER_USER;
  const timeOf = (index: number): number => Math.round(nowMs - 6 * DAY_MS * (1 - index / count));
  for (let first = 0; first < count; first += CALLS_PER_BATCH) {
    const length = Math.min(CALLS_PER_BATCH, count - first);
    const records = Array.from({ length }, (_, at) =>
      callOf(first + at, users, timeOf(first + at)),
    );
    await calls.add({ batchId: undefined, records, totals: [] });
  }
}

export async function runReports(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const { directory, progress } = context;
  const users = options.devices;
  const databases =
    options.backend === 'postgres' ? await LoadDatabases.start(directory) : undefined;
  if (databases !== undefined) context.onEnd(() => databases.stop());
  const storage = await makeHaloStorage(options.backend, 'halos', directory, databases);
  const [device] = await seedDevices(storage, 1);
  progress(`seeding ${users} users with ${users * CALLS_PER_USER} calls`);
  await withStore(storage, (store) => seed(store, users));
  await databases?.analyze('halos');
  const spec = { name: 'halos', directory, storage, replicas: 1, extraArgs: options.serverArgs };
  const { servers, adminToken } = await startHalo(spec);
  const server = servers[0] as ServerProcess;
  context.onEnd(() => server.stop());
  const timed = async (path: string): Promise<number> => {
    const startMs = performance.now();
    const headers = { authorization: `Bearer ${adminToken}` };
    const response = await fetch(`${server.url}/api/v1/${path}`, { headers });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path} returned ${text}`);
    return performance.now() - startMs;
  };
  // The file backend loads its records on first use, which a gateway's first batch triggers.
  const loadMs = await timed('calls?limit=1');
  const times: number[] = [];
  for (const path of [...SCREEN_REQUESTS, LARGEST]) {
    const cpuMs = (): number => (databases?.cpuMs() ?? 0) + server.usage().cpuMs;
    const beforeMs = cpuMs();
    times.push(await timed(path));
    progress(
      `${path}: ${times.at(-1)?.toFixed(0)} ms, ${figure(cpuMs() - beforeMs)} ms of CPU time`,
    );
  }
  const largestMs = times.pop() ?? 0;
  const measured = await measureAdmissions(() => timed(LARGEST), {
    server,
    adminToken,
    credential: device?.credential ?? '',
    options,
    progress,
  });
  const p99Ratio = (measured[0]?.p99Ms ?? 0) / (measured[1]?.p99Ms ?? 0);
  const facts = { slowestMs: Math.max(...times), largestMs, loadMs, p99Ratio };
  const verdicts = [
    ...mandatoryVerdicts(measured),
    verdict('slowest first request of a screen', facts.slowestMs, ['below', 300, ' ms']),
  ];
  return reportOf(options, context, databases, { measured, facts, verdicts });
}

interface Site extends Pick<RunContext, 'progress'> {
  readonly server: ServerProcess;
  readonly adminToken: string;
  readonly credential: string;
  readonly options: LoadOptions;
}

/** Measures admissions with and without concurrent reports, in that order of results. */
async function measureAdmissions(report: () => Promise<unknown>, site: Site) {
  const { server, adminToken, credential, options, progress } = site;
  const { url } = server;
  const gateways = `${url}/api/v1/gateways`;
  const { token } = await postJson<{ token: string }>(gateways, { name: 'load' }, adminToken);
  const admission = { id: 'a', credential, audience: 'halo:gateway', clientAddress: '127.0.0.1' };
  const request = () => ({
    method: 'POST' as const,
    path: '/api/v1/admissions',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ admissions: [admission] }),
  });
  const calls = { url, connections: options.connections, request, expected: '"admitted":true' };
  const targets = ['halos-reports', 'halos'].map((name) => ({ name, servers: [server] }));
  const run = async ({ name }: { name: string }, durationMs: number) => {
    const endMs = performance.now() + durationMs;
    const reporting = async (): Promise<void> => {
      while (name === 'halos-reports' && performance.now() < endMs) await report();
    };
    return (await Promise.all([sendCalls(calls, durationMs), reporting()]))[0];
  };
  const roundMs = (options.durationSeconds * 1000) / options.rounds;
  const plan = { roundMs, rounds: options.rounds, databaseCpuMs: () => 0, progress };
  return measureTurns(targets, run, plan);
}
