/**
 * Forward-auth session checks at saturation, compared with device authentication on the same server
 * and with the upper bound (bare uWebSockets.js with the same response).
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  applicationHeaders,
  checkedResponses,
  DEVICE_AUTH_PATH,
  enrollDevices,
} from '../../data/devices.js';
import {
  checkedUsers,
  checkSession,
  type LoadUser,
  SESSION_AUTH_PATH,
  seedSessions,
} from '../../data/sessions.js';
import type { LoadOptions } from '../../harness/options.js';
import { cpuRatio, type Measured, measureInTurn, type Target } from '../../harness/rounds.js';
import type { RunContext } from '../../harness/run-context.js';
import {
  HALOS,
  type LoadReport,
  mandatoryVerdicts,
  reportOf,
  type Verdict,
  verdict,
} from '../../report/report.js';
import {
  type BareRatio,
  bareRatio,
  bareVerdicts,
  chooseBareBaselines,
} from '../../servers/bare-baselines.js';
import { startBaseline } from '../../servers/baseline-servers.js';
import { LoadDatabases } from '../../servers/databases.js';
import { type HaloServers, startHalo } from '../../servers/halo-servers.js';
import { makeHaloStorage } from '../../servers/halo-store.js';

const HALO_READY_MS = 30_000;

export async function runSessionAuth(
  options: LoadOptions,
  context: RunContext,
): Promise<LoadReport> {
  const { backend } = options;
  const databases =
    backend === 'postgres' ? await LoadDatabases.start(context.directory) : undefined;
  if (databases !== undefined) context.onEnd(() => databases.stop());
  const storage = await makeHaloStorage(backend, HALOS, context.directory, databases);
  context.progress(`signing in ${options.devices} users`);
  const people = await seedSessions(storage, options.devices);
  const halo = await startHalo({
    name: HALOS,
    directory: context.directory,
    storage,
    replicas: options.replicas,
    extraArgs: options.serverArgs,
    readyWithinMs: HALO_READY_MS,
  });
  for (const server of halo.servers) context.onEnd(() => server.stop());
  const measured = await measureInTurn(
    await startTargets(halo, people, context),
    context.generator,
    {
      path: SESSION_AUTH_PATH,
      connections: options.connections,
      ...(options.rate === undefined ? {} : { ratePerSecond: options.rate }),
      roundMs: (options.durationSeconds * 1000) / options.rounds,
      rounds: options.rounds,
      databaseCpuMs: () => databases?.cpuMs() ?? 0,
      progress: context.progress,
    },
  );
  context.progress('checking each session again');
  for (const { url } of halo.servers) await checkedUsers(url, people);
  const facts = ratios(measured);
  const verdicts = [...mandatoryVerdicts(measured), ...targetVerdicts(facts, options)];
  return reportOf(options, context, databases, { measured, facts, verdicts });
}

async function startTargets(
  { servers, adminToken }: HaloServers,
  people: readonly LoadUser[],
  context: RunContext,
): Promise<Target[]> {
  const [server] = servers;
  const [person] = people;
  if (server === undefined || person === undefined)
    throw new Error('There are no sessions to check.');
  context.progress(`enrolling ${people.length} devices`);
  const devices = await enrollDevices(server.url, adminToken, people.length);
  const answers = await checkedUsers(server.url, people);
  const { headers } = await checkSession(server.url, person.secret);
  const [{ body, user, device } = { body: '', user: '', device: '' }] = answers;
  const responseFile = join(context.directory, 'answer.json');
  writeFileSync(responseFile, JSON.stringify({ headers: applicationHeaders(headers), body }));
  const { constant } = chooseBareBaselines(context);
  const bare = await startBaseline(constant, ['--answer', responseFile], context);
  return [
    { name: HALOS, servers, answers, requestKind: 'people' },
    {
      name: 'device-auth',
      servers,
      answers: await checkedResponses(server.url, devices),
      path: DEVICE_AUTH_PATH,
    },
    {
      name: bare.name,
      servers: [bare],
      answers: answers.map(({ credential }) => ({ credential, body, user, device })),
      requestKind: 'people',
    },
  ];
}

type Ratios = BareRatio & { readonly cpuOfDeviceAuth: number };

/** Server CPU per request, round by round. */
function ratios([people, devices, bare]: readonly Measured[]): Ratios {
  if (people === undefined || devices === undefined || bare === undefined) {
    throw new Error('A server was not measured.');
  }
  return { ...bareRatio(people, bare), cpuOfDeviceAuth: cpuRatio(people, devices) };
}

/** As in device-auth, the targets apply only to one saturated server. */
function targetVerdicts(facts: Ratios, options: LoadOptions): Verdict[] {
  if (options.rate !== undefined || options.replicas > 1) return [];
  return [
    ...bareVerdicts(facts, 1.6),
    verdict('CPU / device-auth', facts.cpuOfDeviceAuth, ['at most', 1.25, ' times']),
  ];
}
