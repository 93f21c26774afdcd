/**
 * The cost of the console: its first pages with many devices compared with few, and device
 * authentication with fifty open consoles compared with none.
 */

import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { checkedResponses, DEVICE_AUTH_PATH } from '../../data/devices.js';
import { seedSessions } from '../../data/sessions.js';
import { credentialHeader } from '../../generators/generator.js';
import { FEW_DEVICES, type LoadOptions } from '../../harness/options.js';
import { measureTurns, type Target } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import { type LoadReport, mandatoryVerdicts, reportOf, verdict } from '../../report/report.js';
import { median } from '../../report/statistics.js';
import { LoadDatabases } from '../../servers/databases.js';
import { startHalo } from '../../servers/halo-servers.js';
import { makeHaloStorage, seedDevices } from '../../servers/halo-store.js';

const CONSOLES = 50;
const POLL_MS = 3_000;
/** The requests that a tab polls: those of the app shell, and one list. */
const POLLED = ['me?', 'overview?', 'kill-list?', 'devices?limit=50&'];
/** Each returns equally many rows from both fleets. */
const PAGES = [
  'search?q=l',
  'search?q=dev_',
  'search?q=nothing',
  'users?limit=50',
  'devices?limit=50',
  'devices?limit=50&q=nothing',
  'devices?limit=50&search=nothing',
  'devices?limit=50&sort=-name',
  'devices?limit=50&platform=none',
  'devices?limit=50&status=revoked',
];
const SAMPLES_PER_SECOND = 10;
const POLICY = { 'roles.yaml': 'admin: {groups: [staff]}' };

interface Fleet {
  readonly url: string;
  readonly cookies: readonly string[];
  readonly target: Target;
}

export async function runConsole(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const databases =
    options.backend === 'postgres' ? await LoadDatabases.start(context.directory) : undefined;
  if (databases !== undefined) context.onEnd(() => databases.stop());
  const few = await startFleet(FEW_DEVICES, options, context, databases);
  const many = await startFleet(options.devices, options, context, databases);
  const ratios: number[] = [];
  for (const page of PAGES) {
    ratios.push(
      await pageRatio(few, many, page, Math.ceil(SAMPLES_PER_SECOND * options.durationSeconds)),
    );
    context.progress(`${page}: ${ratios.at(-1)?.toFixed(2)} times`);
  }
  const watched = { ...many.target, name: 'halos-consoles' };
  const job = {
    urls: [many.url],
    path: DEVICE_AUTH_PATH,
    connections: options.connections,
    answers: watched.answers,
    ...(options.rate === undefined ? {} : { ratePerSecond: options.rate }),
  };
  const measured = await measureTurns(
    [watched, many.target],
    async (target, durationMs) => {
      const tabs =
        target === watched
          ? many.cookies.map((cookie, at) =>
              poll(many.url, cookie, (at * POLL_MS) / CONSOLES, durationMs),
            )
          : [];
      return (await Promise.all([context.generator.run({ ...job, durationMs }), ...tabs]))[0];
    },
    {
      roundMs: (options.durationSeconds * 1000) / options.rounds,
      rounds: options.rounds,
      databaseCpuMs: () => databases?.cpuMs() ?? 0,
      progress: context.progress,
    },
  );
  const facts = {
    pageRatio: Math.max(...ratios),
    p95Ratio: (measured[0]?.p95Ms ?? 0) / (measured[1]?.p95Ms ?? 0),
  };
  const verdicts = [
    ...mandatoryVerdicts(measured),
    verdict('slowest first page with many devices / few', facts.pageRatio, [
      'at most',
      2,
      ' times',
    ]),
    verdict('authentication p95 with 50 consoles / none', facts.p95Ratio, [
      'at most',
      1.1,
      ' times',
    ]),
  ];
  return reportOf(options, context, databases, { measured, facts, verdicts });
}

async function startFleet(
  devices: number,
  options: LoadOptions,
  context: RunContext,
  databases: LoadDatabases | undefined,
): Promise<Fleet> {
  const name = `fleet${devices}`;
  const { directory } = context;
  const storage = await makeHaloStorage(options.backend, name, directory, databases);
  context.progress(`seeding ${devices} devices on ${options.backend}`);
  const known = await seedDevices(storage, devices);
  const operators = await seedSessions(storage, CONSOLES);
  const policyDir = join(directory, `${name}-policy`);
  mkdirSync(policyDir);
  for (const [file, text] of Object.entries(POLICY)) writeFileSync(join(policyDir, file), text);
  const extraArgs = ['--policy-dir', policyDir, ...options.serverArgs];
  const { servers } = await startHalo({
    name,
    directory,
    storage,
    replicas: 1,
    extraArgs,
  });
  for (const server of servers) context.onEnd(() => server.stop());
  const url = servers[0]?.url ?? '';
  const cookies = operators.map(({ secret }) => credentialHeader('people', secret)[1]);
  return {
    url,
    cookies,
    target: { name: 'halos', servers, answers: await checkedResponses(url, known) },
  };
}

/** Returns the ETag; throws unless the request succeeds. */
async function read(url: string, path: string, cookie: string, etag?: string): Promise<string> {
  const headers = { cookie, ...(etag && { 'if-none-match': etag }) };
  const response = await fetch(`${url}/api/v1/${path}`, { headers });
  const text = await response.text();
  if (response.status >= 400) throw new Error(`${path} returned ${response.status}: ${text}`);
  return response.headers.get('etag') ?? '';
}

/** The ratio of median times, without each fleet's first call, which builds the index. */
async function pageRatio(few: Fleet, many: Fleet, page: string, samples: number): Promise<number> {
  const times: [number[], number[]] = [[], []];
  for (let sample = 0; sample <= samples; sample += 1) {
    for (const [at, { url, cookies }] of [few, many].entries()) {
      const startedAt = process.hrtime.bigint();
      await read(url, page, cookies[0] ?? '');
      if (sample > 0) times[at]?.push(Number(process.hrtime.bigint() - startedAt));
    }
  }
  return median(times[1]) / median(times[0]);
}

async function poll(
  url: string,
  cookie: string,
  firstMs: number,
  durationMs: number,
): Promise<void> {
  let etags: string[] = [];
  for (let atMs = firstMs; atMs < durationMs; atMs += POLL_MS) {
    await sleep(atMs === firstMs ? firstMs : POLL_MS);
    etags = await Promise.all(
      POLLED.map((path, at) => read(url, `${path}background=1`, cookie, etags[at])),
    );
  }
}
