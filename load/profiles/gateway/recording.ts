/**
 * The cost of call records to a gateway and its server: CPU time per call, and memory over time.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { TEXT } from '#test/fixtures/gateway/replies.js';
import { type Calls, sendCalls } from '../../generators/model-calls.js';
import type { LoadOptions } from '../../harness/options.js';
import { cpuRatio, type Measured, measureTurns, preparationMs } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import { type LoadReport, mandatoryVerdicts, reportOf, verdict } from '../../report/report.js';
import { median } from '../../report/statistics.js';
import { type GatewayServers, startGatewayServers } from '../../servers/gateway-servers.js';
import type { HeapSample } from '../../servers/heap-probe.js';
import { ServerProcess, type ServerSpec } from '../../servers/server-process.js';

const UNBUNDLED = fileURLToPath(new URL('../../baselines/unbundled-gateway.js', import.meta.url));
const BODY = JSON.stringify({
  model: 'mini',
  max_tokens: 100,
  messages: [{ role: 'user', content: 'A question. '.repeat(80) }],
});
/** Code that runs once per call is fully optimized only after some ten thousand calls. */
const WARM_UP_MS = 9_000;
/**
 * A batch is sent after a second. Waiting for it attributes its cost to the round that filled it.
 */
const DELIVERY_MS = 1_300;
const RECORDED_WITHIN_MS = 15_000;
const HEAP_SAMPLES = 40;

/** Each call has a new session ID, the worst case for anything that is kept per session. */
function callsTo({ url }: ServerProcess, { credentials }: GatewayServers): Calls {
  let sent = 0;
  const request: Calls['request'] = (connection) => {
    sent += 1;
    const headers = { authorization: `Bearer ${credentials[connection]}` };
    const all = { ...headers, 'content-type': 'application/json', 'x-halo-session': `s-${sent}` };
    return { method: 'POST', path: '/v1/chat/completions', headers: all, body: BODY };
  };
  return { url, connections: credentials.length, request, expected: TEXT };
}

async function startVariant(
  { gateway }: GatewayServers,
  context: RunContext,
  changes: Partial<ServerSpec>,
): Promise<ServerProcess> {
  const variant = await ServerProcess.start({ ...gateway.spec, ...changes });
  context.onEnd(() => variant.stop());
  return variant;
}

async function miscounted({ api }: GatewayServers, answered: number): Promise<number> {
  const untilMs = performance.now() + RECORDED_WITHIN_MS;
  for (;;) {
    const { total } = (await api('/spend')) as unknown as { total: { calls: number } };
    if (total.calls === answered || performance.now() > untilMs) {
      return Math.abs(total.calls - answered);
    }
    await wait(200);
  }
}

export async function runRecording(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const servers = await startGatewayServers(options, context);
  const targets = [];
  for (const name of ['recorded', 'unrecorded']) {
    const args = [name, ...servers.gateway.spec.args];
    const gateway = await startVariant(servers, context, { name, script: UNBUNDLED, args });
    targets.push({ name, servers: [gateway, servers.halos], calls: callsTo(gateway, servers) });
  }
  let recorded = 0;
  const send = async ({ name, calls }: { name: string; calls: Calls }, durationMs: number) => {
    const result = await sendCalls(calls, durationMs);
    if (name === 'recorded') recorded += result.answered;
    await wait(DELIVERY_MS);
    return result;
  };
  for (const target of targets)
    await send(target, preparationMs(WARM_UP_MS, options.durationSeconds));
  const measured = await measureTurns(targets, send, {
    roundMs: (options.durationSeconds * 1000) / options.rounds,
    rounds: options.rounds,
    databaseCpuMs: () => servers.databases?.cpuMs() ?? 0,
    progress: context.progress,
  });
  const [on, off] = measured as [Measured, Measured];
  const facts = {
    cpuRatio: cpuRatio(on, off),
    addedCpuUs: on.serverCpuUs - off.serverCpuUs,
    addedDatabaseCpuUs: on.databaseCpuUs - off.databaseCpuUs,
  };
  const verdicts = [
    ...mandatoryVerdicts(measured),
    verdict('miscounted calls', await miscounted(servers, recorded), ['at most', 0, ''], true),
    verdict('CPU with records / without', facts.cpuRatio, ['at most', 1.15, ' ×']),
  ];
  return reportOf(options, context, servers.databases, { measured, facts, verdicts });
}

/** Compares the heap after garbage collection in the last quarter of the run with the second. */
export async function runGatewaySoak(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const servers = await startGatewayServers(options, context);
  const durationMs = options.durationSeconds * 1000;
  const file = join(context.directory, 'heap.jsonl');
  const preload = new URL('../../servers/heap-probe.js', import.meta.url);
  preload.searchParams.set('file', file);
  preload.searchParams.set('periodMs', String(durationMs / HEAP_SAMPLES));
  const gateway = await startVariant(servers, context, { name: 'soaked', preload });
  const startMs = Date.now();
  const { answered, errors, wrong } = await sendCalls(callsTo(gateway, servers), durationMs);
  const lines = readFileSync(file, 'utf8').trim().split('\n');
  const samples = lines.map((line) => JSON.parse(line) as HeapSample);
  const heapIn = (quarter: number): number =>
    median(
      samples
        .filter(({ atMs }) => Math.floor((4 * (atMs - startMs)) / durationMs) === quarter)
        .map(({ bytes }) => bytes),
    );
  const facts = {
    calls: answered,
    heapMib: heapIn(3) / 2 ** 20,
    heapRatio: heapIn(3) / heapIn(1),
    rssMib: gateway.usage().rssBytes / 2 ** 20,
  };
  const verdicts = [
    verdict('failed calls', errors + wrong, ['at most', 0, ''], true),
    verdict('miscounted calls', await miscounted(servers, answered), ['at most', 0, ''], true),
    verdict('heap, last quarter / second', facts.heapRatio, ['at most', 1.1, ' ×']),
  ];
  return reportOf(options, context, servers.databases, { facts, verdicts });
}
