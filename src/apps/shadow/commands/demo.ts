/**
 * `halo-shadow demo`: starts a mock provider and a worker with the file backend, sends jobs as a
 * gateway would, and prints the comparison. Everything is removed afterward.
 */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Api } from '#command-line/api/api.js';
import type { Console } from '#command-line/program/console.js';
import { CodedError } from '#runtime/failure.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { delay, systemClock } from '#runtime/time/clock.js';
import { openData } from '#startup/open-data.js';
import { type Compared, comparisonText } from '../comparison.js';
import { DEMO_CONFIG, DEMO_MODELS, demoJobs } from '../demo-jobs.js';
import { openMockProvider } from '../mock-provider.js';
import type { ShadowOptions } from '../options.js';
import { readPairKeys } from '../pair-keys.js';
import { ShadowService } from '../shadow-service.js';
import { decryptLine, exportedLines } from '../stored-pairs.js';

/** Allows for startup on a busy machine, plus the slowest response. */
const WITHIN_MS = 50_000;
const POLL_MS = 50;
const SHOWN_CHARACTERS = 100;

export async function runDemo(isJson: boolean, console: Console): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'halo-shadow-demo-'));
  const provider = await openMockProvider(DEMO_MODELS, systemClock);
  try {
    await runScenario(folder, provider.url, isJson, console);
  } finally {
    await provider.close();
    await rm(folder, { recursive: true, force: true });
  }
}

async function runScenario(
  folder: string,
  providerUrl: string,
  isJson: boolean,
  console: Console,
): Promise<void> {
  const options = await demoOptions(folder, providerUrl);
  const service = new ShadowService(options, silentLog);
  console.err('Starting a worker with two candidates on a mock provider.\n');
  await service.start();
  let compared: readonly Compared[];
  try {
    const { url } = await ready(service);
    const api = await Api.open({ url, tokenFile: options.jobTokenFile });
    const jobs = demoJobs();
    for (const job of jobs) await api.call('POST /api/v1/shadow-jobs', { body: job });
    console.err(`Sent ${jobs.length} requests with their production responses.\n`);
    await settled(api);
    const { candidates } = await api.call('GET /api/v1/shadow-comparison');
    compared = candidates as readonly Compared[];
  } finally {
    await service.stop();
  }
  if (isJson) {
    console.out(`${JSON.stringify({ candidates: compared })}\n`);
    return;
  }
  console.out(`\n${comparisonText(compared)}\n${await samplePairText(folder, options)}`);
}

async function demoOptions(folder: string, providerUrl: string): Promise<ShadowOptions> {
  const configFile = join(folder, 'shadow.yaml');
  const pairKeyFile = join(folder, 'pair-key');
  await writeFile(configFile, JSON.stringify(DEMO_CONFIG(providerUrl)));
  await writeFile(pairKeyFile, Buffer.from(systemRandom.bytes(32)).toString('base64'));
  const free = { host: '127.0.0.1', port: 0 };
  return {
    configFile,
    backend: { kind: 'file', dataDir: join(folder, 'data') },
    jobTokenFile: join(folder, 'job-token'),
    pairKeyFile,
    scope: 'demo',
    follows: null,
    listen: free,
    metricsListen: free,
    readyFile: null,
    front: 'auto',
    uWebSocketsDir: undefined,
    shutdownGraceMs: 2_000,
    logLevel: 'silent',
  };
}

async function ready(service: ShadowService): Promise<{ readonly url: string }> {
  const late = delay(systemClock, WITHIN_MS).then(() => {
    throw new CodedError('deadline_exceeded', 'the worker did not become ready');
  });
  const failed = service.fatal.then((reason) => {
    throw new CodedError('internal_error', reason);
  });
  return Promise.race([service.ready, late, failed]);
}

async function settled(api: Api): Promise<void> {
  const untilMs = systemClock.monotonicMs() + WITHIN_MS;
  while (systemClock.monotonicMs() < untilMs) {
    const { held } = await api.call('GET /api/v1/shadow-budget');
    if (held === 0) return;
    await delay(systemClock, POLL_MS);
  }
}

/** Shows the first pair as stored, and decrypted. */
async function samplePairText(folder: string, { pairKeyFile }: ShadowOptions): Promise<string> {
  const keys = await readPairKeys(pairKeyFile ?? '');
  const { store, close } = await openData({ dataDir: join(folder, 'data') });
  try {
    for await (const line of exportedLines(store)) {
      const lines = [line, decryptLine(line, 1, keys)].map(
        (text) => `  ${text.slice(0, SHOWN_CHARACTERS)}…\n`,
      );
      return `A pair as stored, and decrypted with its key:\n${lines.join('')}`;
    }
    return '';
  } finally {
    await close();
  }
}
