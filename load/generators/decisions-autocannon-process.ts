/**
 * Generator process that requests decisions with autocannon, at a fixed rate.
 *
 * Autocannon sends a connection's share of each second in one burst. With a single instance, all
 * connections would burst together, and the run would measure saturation followed by silence. So
 * several instances start evenly spread over a second.
 */
import { setTimeout as wait } from 'node:timers/promises';
import autocannon from 'autocannon';
import type { DecisionKind } from '../data/decision-dialects.js';
import { type DecisionsJob, type DecisionsResult, DecisionTraffic } from './decision-traffic.js';
import { RESPONSE_TIMEOUT_SECONDS } from './generator.js';
import { serveJobs } from './job-process.js';
import { nowMs } from './open-loop.js';

const INSTANCES_MAX = 16;
/** How often autocannon checks whether the duration has elapsed. */
const SAMPLE_INTERVAL_MS = 50;

/** Part `index` of `count` nearly equal whole parts. */
function partOf(total: number, index: number, count: number): number {
  return Math.floor((total + index) / count);
}

async function run(job: DecisionsJob): Promise<DecisionsResult> {
  const traffic = new DecisionTraffic(job);
  const count = Math.min(INSTANCES_MAX, job.connections);
  const measuredFromMs = nowMs() + job.warmUpMs;
  // For one response, autocannon calls `onResponse` and then emits the latency.
  let last = { kind: 'allow' as DecisionKind, body: '' };
  const request: autocannon.Request = {
    method: 'POST',
    path: traffic.dialect.path,
    headers: { 'content-type': 'application/json', authorization: `Bearer ${job.gatewayToken}` },
    setupRequest: (base, context) => {
      const { kind, body } = traffic.next();
      Object.assign(context, { kind });
      return { ...base, body };
    },
    onResponse: (_, body, context) => {
      last = { kind: (context as { kind: DecisionKind }).kind, body };
    },
  };
  const instance = async (index: number): Promise<number> => {
    await wait((index * 1000) / count);
    const { errors } = await autocannon({
      url: job.urls[index % job.urls.length] ?? '',
      connections: partOf(job.connections, index, count),
      overallRate: partOf(job.ratePerSecond ?? job.connections, index, count),
      duration: (job.warmUpMs + job.durationMs) / 1000,
      sampleInt: SAMPLE_INTERVAL_MS,
      timeout: RESPONSE_TIMEOUT_SECONDS,
      ignoreCoordinatedOmission: true,
      requests: [request],
      setupClient: (client) => {
        client.on('response', (status, _, latencyMs) => {
          const isMeasured = nowMs() >= measuredFromMs;
          traffic.check(last.kind, status, last.body, isMeasured ? latencyMs : undefined);
        });
      },
    });
    return errors;
  };
  const errors = await Promise.all(Array.from({ length: count }, (_, index) => instance(index)));
  const lost = errors.reduce((sum, each) => sum + each, 0);
  return traffic.result(nowMs() - measuredFromMs, lost);
}

serveJobs(run);
