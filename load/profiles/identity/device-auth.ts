/**
 * Device authentication under load. Compares Halos with bare uWebSockets.js, with the floor, which
 * also hashes and looks up the credential, and with a conventional baseline (Fastify with one query
 * per request). For the portable front end, `node:http` replaces uWebSockets.js. `--against` adds
 * the server of another checkout.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { digestOf } from '#identity/secrets.js';
import {
  checkedResponses,
  checkRejected,
  DEVICE_AUTH_PATH,
  enrollDevices,
  invalidCredentials,
  type LoadDevice,
  responseHeaders,
  revokeDevice,
} from '../../data/devices.js';
import type { ExpectedResponse } from '../../generators/generator.js';
import {
  deviceAuthRatios,
  deviceAuthVerdicts,
  OTHER_CHECKOUT,
} from '../../harness/device-auth-targets.js';
import { cpuRatioOnOneCore, type LoadedBuild } from '../../harness/one-core.js';
import type { LoadOptions } from '../../harness/options.js';
import { jobFor, measureInTurn, type Target } from '../../harness/rounds.js';
import { newGenerator, type RunContext } from '../../harness/run-context.js';
import { meanBatch, type ReadBatches, readBatches } from '../../harness/server-metrics.js';
import { untilVerified } from '../../harness/warm-up.js';
import { HALOS, type LoadReport, reportOf } from '../../report/report.js';
import {
  type BareBaselines,
  chooseBareBaselines,
  ON_NODE_HTTP,
} from '../../servers/bare-baselines.js';
import { startBaseline } from '../../servers/baseline-servers.js';
import { type LoadDatabases, startDatabasesIfAvailable } from '../../servers/databases.js';
import { loggedFrontEnd } from '../../servers/front-end.js';
import { type HaloServers, serverOf, startHalo } from '../../servers/halo-servers.js';
import { makeHaloStorage, seedDevices } from '../../servers/halo-store.js';
import type { ServerProcess } from '../../servers/server-process.js';
import { compareWithFloor } from './device-auth-floor.js';

/** Startup limit with empty storage, including migrations. Each device adds a millisecond. */
const HALO_READY_MS = 30_000;
/** Up to this many devices are enrolled through the API. Larger fleets are seeded directly. */
const ENROLLED_MAX = 10_000;

export async function runDeviceAuth(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const databases = await startDatabasesIfAvailable(options, context);
  const { halo, devices } = await startFleet(HALOS, undefined, options, databases, context);
  const isPortable = loggedFrontEnd(context.directory) === 'portable';
  const baselines = isPortable ? ON_NODE_HTTP : chooseBareBaselines(context);
  const targets = await startTargets(halo, devices, baselines, databases, context);
  if (options.against !== undefined) {
    const script = serverOf(options.against);
    const other = await startFleet(OTHER_CHECKOUT, script, options, databases, context);
    const { servers } = other.halo;
    const answers = await checkHalo(other.halo, other.devices, firstOf(servers));
    targets.push({ name: OTHER_CHECKOUT, servers, answers });
  }

  const batchesBefore = await batchesOf(halo);
  const plan = {
    path: DEVICE_AUTH_PATH,
    connections: options.connections,
    ...(options.rate === undefined ? {} : { ratePerSecond: options.rate }),
    roundMs: (options.durationSeconds * 1000) / options.rounds,
    rounds: options.rounds,
    databaseCpuMs: () => databases?.cpuMs() ?? 0,
    progress: context.progress,
  };
  const measured = await measureInTurn(targets, context.generator, plan);
  const batchesAfter = await batchesOf(halo);
  const named = (wanted: string) => targets.find(({ name }) => name === wanted) as Target;
  const isSaturating = options.rate === undefined && options.replicas === 1;
  const ofFloor = isSaturating
    ? await compareWithFloor([named(HALOS), named(baselines.lookUp)], plan, options, context)
    : {};
  const loaded = (wanted: string): LoadedBuild => {
    const target = named(wanted);
    const generator = newGenerator(options, context.directory);
    context.onEnd(() => generator.stop());
    return { servers: target.servers, send: () => generator.run(jobFor(target, plan)) };
  };
  const cpuOfOtherCheckout =
    options.against === undefined
      ? undefined
      : await cpuRatioOnOneCore([loaded(HALOS), loaded(OTHER_CHECKOUT)], options.rounds, context);
  context.progress('checking each credential again');
  await checkHalo(halo, devices, lastOf(halo.servers));
  const verdicts = deviceAuthVerdicts(measured, options, { cpuOfOtherCheckout, ...ofFloor });
  return reportOf(options, context, databases, {
    measured,
    facts: {
      ...ofFloor,
      ...deviceAuthRatios(measured),
      ...(cpuOfOtherCheckout !== undefined && { cpuOfOtherCheckout }),
      requestsPerCatchUp: meanBatch(batchesBefore, batchesAfter),
    },
    verdicts,
  });
}

/** Starts a server on storage of its own, with the run's number of devices. */
async function startFleet(
  name: string,
  script: string | undefined,
  options: LoadOptions,
  databases: LoadDatabases | undefined,
  context: RunContext,
): Promise<{ halo: HaloServers; devices: EnrolledDevices }> {
  const storage = await makeHaloStorage(options.backend, name, context.directory, databases);
  // Enrolling more through the API would take longer than the measurement.
  const seeded = options.devices > ENROLLED_MAX;
  if (seeded) context.progress(`seeding ${options.devices} devices`);
  const known = seeded ? await seedDevices(storage, options.devices) : [];
  context.progress(`starting ${name} on ${options.backend}`);
  const halo = await startHalo({
    name,
    ...(script === undefined ? {} : { script }),
    directory: context.directory,
    storage,
    replicas: options.replicas,
    extraArgs: options.serverArgs,
    readyWithinMs: HALO_READY_MS + options.devices,
  });
  for (const server of halo.servers) context.onEnd(() => server.stop());
  await untilVerified(halo.servers);
  if (!seeded) context.progress(`enrolling ${options.devices} devices`);
  return { halo, devices: await enrollOnHalo(halo, known, seeded ? 0 : options.devices) };
}

function batchesOf({ servers }: HaloServers): Promise<ReadBatches[]> {
  return Promise.all(servers.map(({ ready }) => readBatches(ready.metricsUrl ?? '')));
}

interface EnrolledDevices {
  readonly valid: readonly LoadDevice[];
  readonly revoked: LoadDevice;
}

/** Enrolls `count` devices in addition to `known`, plus one more that it revokes. */
async function enrollOnHalo(
  halo: HaloServers,
  known: readonly LoadDevice[],
  count: number,
): Promise<EnrolledDevices> {
  const url = firstOf(halo.servers).url;
  const [revoked, ...enrolled] = await enrollDevices(url, halo.adminToken, count + 1);
  if (revoked === undefined) throw new Error('No device was enrolled.');
  await revokeDevice(url, halo.adminToken, revoked.id);
  return { valid: [...known, ...enrolled], revoked };
}

/**
 * Checks that every replica accepts every device, rejects invalid credentials, and returns
 * identical responses. Only `guessAt` gets unknown credentials, because all replicas share one
 * failure count and would soon return 429.
 */
async function checkHalo(
  halo: HaloServers,
  { valid, revoked }: EnrolledDevices,
  guessAt: ServerProcess,
): Promise<ExpectedResponse[]> {
  const bad = invalidCredentials(firstOf(valid), revoked);
  let answers: ExpectedResponse[] = [];
  for (const server of halo.servers) {
    const own = await checkedResponses(server.url, valid);
    if (answers.length > 0 && JSON.stringify(own) !== JSON.stringify(answers)) {
      throw new Error('Two replicas returned different responses for the same credentials.');
    }
    answers = own;
    const cases = bad.filter(({ isFailedAttempt }) => server === guessAt || !isFailedAttempt);
    await checkRejected(server.url, cases);
  }
  return answers;
}

async function startTargets(
  halo: HaloServers,
  devices: EnrolledDevices,
  baselines: BareBaselines,
  databases: LoadDatabases | undefined,
  context: RunContext,
): Promise<Target[]> {
  context.progress('checking each credential');
  const answers = await checkHalo(halo, devices, firstOf(halo.servers));
  context.progress('starting the baselines');
  const constant = firstOf(answers);
  const responseFile = join(context.directory, 'answer.json');
  const headers = await responseHeaders(firstOf(halo.servers).url, firstOf(devices.valid));
  writeFileSync(responseFile, JSON.stringify({ headers, body: constant.body }));
  const lookUps = [await startLookUp(baselines.lookUp, devices.valid, context)];
  if (databases !== undefined) lookUps.push(await startFastify(databases, devices.valid, context));
  const targets: Target[] = [{ name: HALOS, servers: halo.servers, answers }];
  const constants = answers.map(({ credential }) => ({ ...constant, credential }));
  const bare = await startBaseline(baselines.constant, ['--answer', responseFile], context);
  targets.push({ name: bare.name, servers: [bare], answers: constants });
  for (const server of lookUps) {
    const own = await checkedResponses(server.url, devices.valid);
    targets.push({ name: server.name, servers: [server], answers: own });
  }
  return targets;
}

async function startFastify(
  databases: LoadDatabases,
  devices: readonly LoadDevice[],
  context: RunContext,
): Promise<ServerProcess> {
  const urlFile = await databases.create('baseline');
  await databases.fillBaseline('baseline', devices);
  return startBaseline('fastify-pg', ['--database-url-file', urlFile], context);
}

function startLookUp(
  name: string,
  devices: readonly LoadDevice[],
  context: RunContext,
): Promise<ServerProcess> {
  const devicesFile = join(context.directory, 'devices.json');
  const known = devices.map(({ id, user, credential }) => ({
    id,
    user,
    digest: digestOf(credential),
  }));
  writeFileSync(devicesFile, JSON.stringify(known), { mode: 0o600 });
  return startBaseline(name, ['--devices', devicesFile], context);
}

function firstOf<Item>(items: readonly Item[]): Item {
  const first = items[0];
  if (first === undefined) throw new Error('There is nothing to measure.');
  return first;
}

function lastOf<Item>(items: readonly Item[]): Item {
  return firstOf(items.slice(-1));
}
