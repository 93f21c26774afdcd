/**
 * A SCIM client's workload: sequential and parallel user creation, compared with device enrollment;
 * removing a member from a large and a small group; and looking up a user in a large and a small
 * directory. Each pair alternates, so that background load affects both.
 */

import { mapConcurrently, postJson } from '../../data/devices.js';
import {
  callService,
  newPerson,
  personIdOf,
  type SeededGroup,
  seedDirectory,
  serviceToken,
  userNameOf,
} from '../../data/directory.js';
import { runClients } from '../../generators/clients-in-process.js';
import { nowMs } from '../../generators/open-loop.js';
import type { LoadOptions } from '../../harness/options.js';
import type { RunContext } from '../../harness/run-context.js';
import { HALOS, type LoadReport, reportOf, verdict } from '../../report/report.js';
import { median } from '../../report/statistics.js';
import { LoadDatabases } from '../../servers/databases.js';
import { type HaloServers, startHalo } from '../../servers/halo-servers.js';
import { makeHaloStorage } from '../../servers/halo-store.js';
import type { ServerProcess } from '../../servers/server-process.js';

/** A shorter run is a smoke test, with a fiftieth of the users. */
const QUICK_BELOW_SECONDS = 5;
const QUICK = 50;
const MANY = 100_000;
const FEW = 1_000;
const IMPORTED = 10_000;
const LARGE_GROUP = 20_000;
const SMALL_GROUP = 20;
/** Long, because startup replays every user's records. */
const READY_WITHIN_MS = 180_000;
/** Each client removes and re-adds its own group member. */
const CLIENTS = 16;

interface Service {
  readonly server: ServerProcess;
  readonly token: string;
  readonly adminToken: string;
  readonly databaseCpuMs: () => number;
  /** The number of seeded users. */
  readonly people: number;
}

export async function runScim(options: LoadOptions, context: RunContext): Promise<LoadReport> {
  const share = options.durationSeconds < QUICK_BELOW_SECONDS ? QUICK : 1;
  const phaseMs = (options.durationSeconds * 1000) / options.rounds / 5;
  const databases =
    options.backend === 'postgres' ? await LoadDatabases.start(context.directory) : undefined;
  if (databases !== undefined) context.onEnd(() => databases.stop());
  const { token, args } = serviceToken(context.directory);
  const start = async (
    name: string,
    people: number,
    groups: readonly SeededGroup[],
  ): Promise<Service> => {
    context.progress(`${people} users for ${name}`);
    const storage = await makeHaloStorage(options.backend, name, context.directory, databases);
    await seedDirectory(storage, people, groups);
    const { directory } = context;
    const extraArgs = [...args, ...options.serverArgs];
    const halo: HaloServers = await startHalo({
      name,
      directory,
      storage,
      extraArgs,
      replicas: 1,
      readyWithinMs: READY_WITHIN_MS,
    });
    const [server] = halo.servers;
    if (server === undefined) throw new Error('No server is running.');
    context.onEnd(() => server.stop());
    const databaseCpuMs = (): number => databases?.cpuMs() ?? 0;
    return { server, token, adminToken: halo.adminToken, databaseCpuMs, people };
  };
  const groups = [
    { id: 'large', members: LARGE_GROUP / share },
    { id: 'small', members: SMALL_GROUP },
  ];
  const many = await start(HALOS, MANY / share, groups);
  const few = await start('few', FEW, []);
  const rounds: Awaited<ReturnType<typeof measure>>[] = [];
  for (let round = 0; round < options.rounds; round += 1) {
    context.progress(`round ${round + 1} of ${options.rounds}`);
    const imported = Math.ceil(IMPORTED / share / options.rounds);
    rounds.push(await measure({ many, few, phaseMs, imported, round }));
  }
  const facts = Object.fromEntries(
    Object.keys(rounds[0] ?? {}).map((name) => [
      name,
      median(rounds.map((round) => round[name as keyof typeof round])),
    ]),
  ) as Readonly<Record<keyof (typeof rounds)[number], number>>;
  return reportOf(options, context, databases, {
    facts,
    verdicts: [
      verdict('sequential creations', facts.createdPerSecond, ['at least', 25, '/s']),
      verdict('import throughput / enrollment', facts.ofEnrollments, ['at least', 0.3, ' times']),
      verdict('member removal, group of 20,000 / 20', facts.removalOfSmall, [
        'at most',
        3,
        ' times',
      ]),
      verdict('lookup among 100,000 users', facts.lookUpOfFew, ['at most', 1.2, ' times']),
    ],
  });
}

interface Round {
  readonly many: Service;
  readonly few: Service;
  readonly phaseMs: number;
  readonly imported: number;
  readonly round: number;
}

async function measure({ many, few, phaseMs, imported, round }: Round) {
  let created = 0;
  const create = (): Promise<unknown> => {
    created += 1;
    return call(many, 'POST', '/Users', newPerson(`new-${round}-${created}@example.com`));
  };
  const sequence = await runClients(1, phaseMs, create);
  const importedPerSecond = await rateOf(imported, create);
  const enrolledPerSecond = await enrollments(many, Math.ceil(imported / 4), round);
  const large = await removalUs(many, 'large', phaseMs);
  const small = await removalUs(many, 'small', phaseMs);
  const lookUps = (service: Service): Promise<number> =>
    cpuUs(service, phaseMs, (_client, request) => {
      const filter = `userName eq "${userNameOf((request * 7_919) % service.people)}"`;
      return call(service, 'GET', `/Users?filter=${encodeURIComponent(filter)}`);
    });
  const amongFew = await lookUps(few);
  const amongMany = await lookUps(many);
  return {
    createdPerSecond: sequence.perSecond,
    createdP95Ms: sequence.p95Ms,
    importedPerSecond,
    enrolledPerSecond,
    ofEnrollments: importedPerSecond / enrolledPerSecond,
    removalUs: large,
    removalOfSmall: large / small,
    lookUpUs: amongMany,
    lookUpOfFew: amongMany / amongFew,
  };
}

function call({ server, token }: Service, method: string, path: string, body?: unknown) {
  return callService(server.url, token, method, path, body);
}

async function rateOf(count: number, act: (index: number) => Promise<unknown>): Promise<number> {
  const beganMs = nowMs();
  await mapConcurrently(
    Array.from({ length: count }, (_, index) => index),
    act,
  );
  return (count * 1000) / (nowMs() - beganMs);
}

/** Issues the tokens in advance, so that a device takes one commit, like a SCIM user. */
async function enrollments(
  { server, adminToken }: Service,
  count: number,
  round: number,
): Promise<number> {
  const minted = await mapConcurrently(Array.from({ length: count }), () =>
    postJson<{ token: string }>(
      `${server.url}/api/v1/enrollment-tokens`,
      { user: `enrolled-${round}@example.com` },
      adminToken,
    ),
  );
  return rateOf(count, (index) =>
    postJson(`${server.url}/api/v1/enroll`, {
      token: minted[index]?.token,
      name: `load-device-${index}`,
      platform: 'linux',
    }),
  );
}

/** Each client alternately removes and re-adds its own member. */
function removalUs(service: Service, group: string, forMs: number): Promise<number> {
  return cpuUs(service, forMs, (client, request) => {
    const op = request % 2 === 0 ? 'remove' : 'add';
    const Operations = [{ op, path: 'members', value: [{ value: personIdOf(client) }] }];
    return call(service, 'PATCH', `/Groups/${group}`, { Operations });
  });
}

/** CPU time per request, of server and database together. */
async function cpuUs(
  { server, databaseCpuMs }: Service,
  forMs: number,
  act: (client: number, request: number) => Promise<unknown>,
): Promise<number> {
  const usedMs = (): number => server.usage().cpuMs + databaseCpuMs();
  const requests = new Array<number>(CLIENTS).fill(0);
  const beforeMs = usedMs();
  const { answered } = await runClients(CLIENTS, forMs, (client) => {
    const request = requests[client] ?? 0;
    requests[client] = request + 1;
    return act(client, request);
  });
  return ((usedMs() - beforeMs) * 1000) / answered;
}
