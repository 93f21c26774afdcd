/**
 * The database is restored from a backup while all replicas are stopped. Because of published
 * checkpoints, nothing is appended until an operator accepts the loss. Events acknowledged
 * meanwhile are kept.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { runHalo } from '#apps/halo/program.js';
import { matches } from '../../fixtures/match.js';
import { takeBackup } from '../../fixtures/postgres/backup.js';
import { allChained, startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import {
  ADMIN_TOKEN,
  afterOutage,
  eventually,
  type HaloServer,
} from '../../fixtures/programs/halo-server.js';
import { runInProcess, urlFileOf } from '../../fixtures/programs/run-in-process.js';
import { fromStatus } from '../../fixtures/programs/server-status.js';
import { AnsweredRefs } from './fixtures/answered-refs.js';

const REPLICAS = 2;

t.test('a restore is accepted after all replicas were restarted', async (t) => {
  const halo = await startHaloCluster(0);
  t.teardown(() => halo.stop());
  const { installation, database, cluster } = halo;
  const start = (): Promise<HaloServer[]> =>
    Promise.all(
      Array.from({ length: REPLICAS }, (_, n) =>
        halo.add(['--checkpoint-file', join(installation.directory, `published-${n}`)]),
      ),
    );
  const decide = async (servers: readonly HaloServer[], count: number): Promise<AnsweredRefs> => {
    const answered = new AnsweredRefs(t, halo);
    let turn = 0;
    await answered.ask(
      () => answered.answers >= count,
      () => ({ server: servers[turn++ % REPLICAS] as HaloServer, amount: 5 }),
    );
    return answered;
  };
  const tokenFile = join(installation.directory, 'operator');
  writeFileSync(tokenFile, ADMIN_TOKEN, { mode: 0o600 });
  const audit = async (server: HaloServer | undefined, command: string) => {
    const to = ['--url', server?.url ?? '', '--token-file', tokenFile, '--json'];
    return runInProcess(runHalo, ['audit', command, ...to]);
  };

  let servers = await start();
  const kept = await decide(servers, 30);
  await kept.check();
  const [head] = await database.sql('SELECT seq::int FROM halo_audit_head');
  const backup = await takeBackup(cluster.server);
  t.teardown(() => backup.remove());
  const lost = await decide(servers, 30);
  await lost.check();
  // The backup restarted the database, and one replica may have made all decisions since.
  for (const server of servers) await afterOutage(() => server.admin('GET', '/api/v1/audit'));
  const published = await Promise.all(servers.map((server) => audit(server, 'checkpoint')));
  const seqs = published.map(({ out }) => JSON.parse(out).seq as number);
  await Promise.all(servers.map((server) => server.stop()));
  await backup.restore();

  servers = await start();
  const meanwhile = await decide(servers, 30);
  for (const server of servers) {
    await fromStatus(server, 'the loss', (status) => /chain_rewound/.test(JSON.stringify(status)));
  }
  const [waiting] = await database.sql('SELECT count(*)::int AS n FROM halo_evidence_outbox');
  t.ok(Number(waiting?.['n']) >= 30, 'chaining stops after the loss');

  for (const [n, server] of servers.entries()) {
    const accepted = await audit(server, 'accept-restore');
    t.equal(accepted.exitCode, 0, accepted.err);
    const { data } = JSON.parse(accepted.out).record;
    t.equal(data.lost_to, seqs[n], 'the last published record');
    t.ok(data.lost_from > Number(head?.['seq']), 'no surviving record is listed');
  }
  await meanwhile.check();
  await kept.check();
  const rows = await database.sql('SELECT ref FROM halo_audit');
  t.notOk(
    rows.some(({ ref }) => lost.refs.has(String(ref))),
    'records missing from the backup are gone',
  );
  const after = await decide(servers, 10);
  await after.check();
});

t.test('a second restore of one backup needs a second final export', async (t) => {
  const cluster = await startHaloCluster(0);
  t.teardown(() => cluster.stop());
  const { directory, keyFile, tokenFile } = cluster.installation;
  const start = () => cluster.add(['--checkpoint-file', join(directory, 'published')]);
  let server = await start();
  const halo = (...words: string[]) =>
    runInProcess(runHalo, [...words, '--url', server.url, '--token-file', tokenFile]);
  // The backup has a recent checkpoint, so no other is due during this test.
  await halo('audit', 'checkpoint');
  await server.stop();
  const backup = await takeBackup(cluster.cluster.server);
  t.teardown(() => backup.remove());

  /** Restores as the manual says, and returns the final export of the replaced data. */
  const restore = async (name: string): Promise<string> => {
    await server.stop();
    const file = join(directory, name);
    const storage = ['--database-url-file', urlFileOf(cluster.database.url)];
    const signing = ['--signing-key-file', keyFile, '--checkpoint-file', `${file}.checkpoints`];
    const words = ['audit', 'export', '--final', file, ...storage, ...signing];
    const exports = async () => (await runInProcess(runHalo, words)).exitCode === 0;
    await eventually(exports, 30_000, 'the final export');
    await backup.restore();
    server = await start();
    return file;
  };

  server = await start();
  // The first history is the longer one, so sequence numbers do not reveal the second.
  for (let count = 0; count < 30; count += 1) await server.enroll(`user-${count}`);
  const first = await restore('first.jsonl');
  matches(t, await halo('audit', 'redo', first), { exitCode: 0 });
  await halo('kill', 'agent', 'between', '--reason', 'r', '--yes');
  await allChained(cluster);

  const second = await restore('second.jsonl');
  matches(t, await halo('audit', 'accept-restore'), { exitCode: 0 }, 'the loss is noticed');
  matches(t, await halo('audit', 'redo', first), { exitCode: 1, err: /no source is known/ });
  matches(t, await halo('audit', 'redo', second), { exitCode: 0, out: /kill agent.between/ });
});
