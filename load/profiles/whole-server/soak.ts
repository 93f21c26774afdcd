/**
 * A steady mix of requests for a long time, to find memory leaks. Reports the heap of each thread
 * of the first server after garbage collection, and how fast it grew in the run's second half.
 */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { policyFiles } from '#test/fixtures/policy-files.js';
import { enrollDevices } from '../../data/devices.js';
import { seedSessions } from '../../data/sessions.js';
import { runScenario, SOAK_POLICY, type SoakFleet } from '../../data/soak-scenarios.js';
import { credentialHeader } from '../../generators/generator.js';
import { awaitResponses, OpenLoop } from '../../generators/open-loop.js';
import type { LoadOptions } from '../../harness/options.js';
import type { RunContext } from '../../harness/run-context.js';
import { HALOS, type LoadReport, reportOf, verdict } from '../../report/report.js';
import { LoadDatabases } from '../../servers/databases.js';
import { type HaloServers, startHalo } from '../../servers/halo-servers.js';
import { makeHaloStorage } from '../../servers/halo-store.js';
import type { HeapSample } from '../../servers/heap-probe.js';

const CONNECTIONS = 16;
const SAMPLES = 30;
const SAMPLE_PERIOD_MIN_MS = 500;
const MB = 1e6;
const HOUR_MS = 3_600_000;

export async function runSoak(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const { directory, progress } = context;
  const databases =
    options.backend === 'postgres' ? await LoadDatabases.start(directory) : undefined;
  context.onEnd(async () => databases?.stop());
  const durationMs = options.durationSeconds * 1_000;
  const heapFile = join(directory, 'heap.jsonl');
  const probe = new URL('../../servers/heap-probe.js', import.meta.url);
  probe.searchParams.set('file', heapFile);
  probe.searchParams.set('periodMs', String(Math.max(SAMPLE_PERIOD_MIN_MS, durationMs / SAMPLES)));
  const { fleet, halo, counts } = await startFleet(options, context, databases, probe);
  progress(`${options.rate} scenarios/s for ${options.durationSeconds} s`);
  const halfwayMs = Date.now() + durationMs / 2;
  let round = 0;
  let running = 0;
  let failed = 0;
  await new OpenLoop(options.rate ?? 0, () => {
    round += 1;
    running += 1;
    void runScenario(fleet, round)
      .catch((error: Error) => {
        failed += 1;
        if (failed <= 10) progress(error.message);
      })
      .finally(() => {
        running -= 1;
      });
  }).run(durationMs);
  await awaitResponses(() => running);
  const lines = readFileSync(heapFile, 'utf8').trim().split('\n');
  const samples = lines.map((line) => JSON.parse(line) as HeapSample);
  const ofFirst = samples.filter(({ pid }) => pid === halo.servers[0]?.ready.pid);
  return reportOf(options, context, databases, {
    facts: { requests: counts.requests, ...heapFacts(ofFirst, halfwayMs) },
    verdicts: [
      verdict('requests', counts.requests, ['at least', 1, ''], true),
      verdict('failed scenarios', failed + running, ['at most', 0, ''], true),
    ],
  });
}

/**
 * For each thread: its last heap size, and its growth since `fromMs`, extrapolated to an hour. The
 * totals cover the threads with at least two samples since then.
 */
function heapFacts(samples: readonly HeapSample[], fromMs: number): Record<string, number> {
  const facts: Record<string, number> = {};
  let totalMb = 0;
  let growthMb = 0;
  for (const thread of new Set(samples.map((sample) => sample.thread))) {
    const own = samples.filter((sample) => sample.thread === thread);
    const first = own.find(({ atMs }) => atMs >= fromMs);
    const last = own.at(-1);
    if (last === undefined) continue;
    facts[`${thread} heapMb`] = last.bytes / MB;
    if (first === undefined || first === last) continue;
    const growth = (((last.bytes - first.bytes) / MB) * HOUR_MS) / (last.atMs - first.atMs);
    facts[`${thread} growthMbPerHour`] = growth;
    totalMb += last.bytes / MB;
    growthMb += growth;
  }
  return { ...facts, heapMb: totalMb, growthMbPerHour: growthMb };
}

async function startFleet(
  options: LoadOptions,
  { directory, onEnd }: RunContext,
  databases: LoadDatabases | undefined,
  preload: URL,
): Promise<{ fleet: SoakFleet; halo: HaloServers; counts: { requests: number } }> {
  const policy = join(directory, 'policy');
  mkdirSync(policy);
  for (const { name, text } of policyFiles(SOAK_POLICY)) writeFileSync(join(policy, name), text);
  const scimToken = randomBytes(32).toString('hex');
  const scimFile = join(directory, 'scim-token');
  writeFileSync(scimFile, `idp:${scimToken}\n`, { mode: 0o600 });
  const storage = await makeHaloStorage(options.backend, HALOS, directory, databases);
  const [user] = await seedSessions(storage, 1);
  const [, cookie] = credentialHeader('people', user?.secret ?? '');
  const halo = await startHalo({
    name: HALOS,
    directory,
    storage,
    replicas: options.replicas,
    preload,
    extraArgs: ['--policy-dir', policy, '--scim-token-file', scimFile, ...options.serverArgs],
  });
  for (const server of halo.servers) onEnd(() => server.stop());
  const counts = { requests: 0 };
  // Few connections, used in turn, so that none sits idle until the server closes it.
  const agent = new Agent({ keepAlive: true, maxSockets: CONNECTIONS, scheduling: 'fifo' });
  onEnd(async () => agent.destroy());
  const call: SoakFleet['call'] = async (request, sent) => {
    const { token, body, expected } = sent;
    const [method = '', path] = request.split(' ');
    const { url } = halo.servers[counts.requests % halo.servers.length] ?? { url: '' };
    counts.requests += 1;
    const headers = {
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
      ...(sent.cookie === undefined
        ? {}
        : { cookie: sent.cookie, 'sec-fetch-site': 'same-origin' }),
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
    };
    const outgoing = httpRequest(url + path, { method, headers, agent }).end(JSON.stringify(body));
    const [response] = (await once(outgoing, 'response')) as [IncomingMessage];
    const status = response.statusCode ?? 0;
    const text = await readText(response);
    if (expected?.includes(status) ?? status < 300) return JSON.parse(text || '{}');
    throw new Error(`${request}: ${status} ${text}`);
  };
  const { adminToken } = halo;
  const url = halo.servers[0]?.url ?? '';
  const [device] = await enrollDevices(url, adminToken, 1);
  const gateway = await call('POST /api/v1/gateways', {
    token: adminToken,
    body: { name: 'soak' },
  });
  const tokens = { adminToken, scimToken, gatewayToken: String(gateway.token) };
  const fleet = { ...tokens, credential: device?.credential ?? '', cookie, call };
  return { fleet, halo, counts };
}
