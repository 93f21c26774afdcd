/**
 * The drill in restore-a-database.md: the database is lost and restored to a point in time in a
 * new cluster. All replicas are new processes, so none has a view that would reveal the restore. A
 * gateway keeps running throughout.
 */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { runHaloServer } from '#apps/server/commands/program.js';
import { followKillList, type KillList } from '#client/gateway.js';
import { TcpProxy } from '../../fixtures/http/tcp-proxy.js';
import { containing, matches } from '../../fixtures/match.js';
import { PostgresArchive } from '../../fixtures/postgres/archive.js';
import {
  allChained,
  type HaloCluster,
  startHaloCluster,
} from '../../fixtures/programs/halo-cluster.js';
import { runCommand } from '../../fixtures/programs/halo-program.js';
import { eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { runInProcess, urlFileOf } from '../../fixtures/programs/run-in-process.js';

const SOON_MS = 30_000;

interface Site {
  readonly halo: HaloCluster;
  readonly archive: PostgresArchive;
  /** The gateway's stable address for the current server. */
  readonly address: TcpProxy;
  readonly gateway: KillList;
  /** Runs `halo` against a server and returns its output. The command must succeed. */
  run(server: HaloServer, ...words: string[]): Promise<string>;
}

function addressOf({ url }: HaloServer): { host: string; port: number } {
  const { hostname, port } = new URL(url);
  return { host: hostname, port: Number(port) };
}

/** One replica, whose published checkpoints are in the file `published`, and a gateway. */
async function openSite(t: Test, published: string): Promise<Site> {
  const archive = new PostgresArchive();
  const halo = await startHaloCluster(0, { settings: archive.settings });
  t.teardown(async () => {
    await halo.stop();
    archive.remove();
  });
  const server = await halo.add(['--checkpoint-file', published]);
  const address = await TcpProxy.start(addressOf(server));
  const { json } = await server.admin('POST', '/api/v1/gateways', { name: 'edge' });
  const gateway = followKillList({ url: `http://127.0.0.1:${address.port}`, token: json.token });
  t.teardown(async () => {
    gateway.close();
    await address.stop();
  });
  await gateway.ready();
  const run = async ({ url }: HaloServer, ...words: string[]): Promise<string> => {
    const to = ['--url', url, '--token-file', halo.installation.tokenFile];
    const { exitCode, out, err } = await runInProcess(runHalo, [...words, ...to]);
    if (exitCode !== 0) t.fail(`halo ${words.join(' ')}: ${err}`);
    return out;
  };
  return { halo, archive, address, gateway, run };
}

const killed = (gateway: KillList): string[] => gateway.entries().map(({ id }) => id);

t.test('a database is restored to a point in time for all-new replicas', async (t) => {
  const folder = t.testdir();
  const published = join(folder, 'published');
  const evidence = join(folder, 'evidence.jsonl');
  const site = await openSite(t, published);
  const { halo, archive, address, gateway, run } = site;
  const [old] = halo.servers as [HaloServer];
  await archive.takeBase(halo.cluster.server);

  const kept = await old.enroll('ann');
  const lost = await old.enroll('bob');
  await run(old, 'kill', 'agent', 'early', '--reason', 'r', '--yes');
  const [now] = await halo.database.sql('SELECT clock_timestamp()::text AS moment');
  await run(old, 'devices', 'revoke', lost.id, '--reason', 'lost on a train');
  for (const id of ['late', 'later']) await run(old, 'kill', 'agent', id, '--reason', 'r', '--yes');
  const late = await old.enroll('dora');
  // An export omits the events that are still waiting to be chained.
  await allChained(halo);
  await run(old, 'audit', 'export', evidence);
  await eventually(() => killed(gateway).length === 3, SOON_MS, 'three kills');
  const before = gateway.epoch;
  await archive.complete(halo.cluster.server);
  await old.stop('SIGKILL');
  await halo.cluster.server.halt('immediate');

  const server = await archive.recover(String(now?.['moment']));
  t.teardown(() => server.stop());
  const moved = (url: string): string => url.replace(/:\d+\//, `:${server.port}/`);
  const owner = urlFileOf(moved(halo.database.ownerUrl));
  const args = ['migrate', '--new-epoch', '--database-url-file', owner];
  matches(t, await runInProcess(runHaloServer, args), { exitCode: 0 });
  const files = [published, join(folder, 'published-by-nobody')];
  const [withCheckpoints, withoutCheckpoints] = (await Promise.all(
    files.map((file) => halo.add(['--checkpoint-file', file], moved(halo.database.url))),
  )) as [HaloServer, HaloServer];

  address.retarget(addressOf(withoutCheckpoints));
  await eventually(() => gateway.epoch !== before, SOON_MS, 'the gateway’s new epoch');
  t.strictSame(killed(gateway), ['early'], 'the list as of the backup');
  t.equal(await withoutCheckpoints.authenticate(lost.credential), 'in', 'as of the backup');
  t.equal(await withoutCheckpoints.authenticate(late.credential), 'device_unknown');

  const reportsRewind = async () =>
    (await withCheckpoints.admin('GET', '/v1/status')).text.includes('chain_rewound');
  await eventually(reportsRewind, SOON_MS, 'the replica’s report of lost records');
  await run(withCheckpoints, 'audit', 'accept-restore');
  const redone = await run(withoutCheckpoints, 'audit', 'redo', '--accept-lost-changes', evidence);
  matches(t, redone, containing(`${late.id} of dora: must enroll again\n`));
  await eventually(() => killed(gateway).length === 3, SOON_MS, 'three kills');
  for (const each of [withCheckpoints, withoutCheckpoints]) {
    t.equal(await each.authenticate(kept.credential), 'in');
    t.equal(await each.authenticate(lost.credential), 'device_revoked');
  }

  await run(withCheckpoints, 'audit', 'export', evidence);
  const verified = await runCommand('halo-verify', evidence);
  matches(t, verified, { code: 0, out: /^verified/ });
});
