/** `halo audit tail | export` reading storage directly, without calling a server. */
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { verdictOf } from '../../fixtures/audit/verify-verdict.js';
import { containing, matches } from '../../fixtures/match.js';
import { holdDrains } from '../../fixtures/postgres/drain-lock.js';
import { allChained, startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { type Ran, runCommand, spawnCommand } from '../../fixtures/programs/halo-program.js';
import {
  eventually,
  HaloServer,
  newInstallation,
  READY_WITHIN_MS,
} from '../../fixtures/programs/halo-server.js';

const halo = (...args: readonly string[]): Promise<Ran> => runCommand('halo', 'audit', ...args);

/** Starts `halo audit tail --follow`. `printed` waits until its output contains the text. */
function follow(t: Test, place: readonly string[]) {
  const child = spawnCommand('halo', 'audit', 'tail', '-n', '1', '--follow', '--json', ...place);
  const stop = () => child.stop('SIGKILL');
  t.teardown(stop);
  const printed = async (text: string, what: string): Promise<void> => {
    const isSettled = (): boolean => child.output.includes(text) || child.exited;
    await eventually(isSettled, READY_WITHIN_MS, what);
    matches(t, child.output, containing(text), what);
  };
  return { printed, stop };
}

function kinds(out: string): string[] {
  return out
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line).kind);
}

t.test('a data directory can be read while no server is using it', async (t) => {
  const installation = newInstallation();
  const dataDir = join(installation.directory, 'data');
  const place = ['--data-dir', dataDir];
  const key = ['--signing-key-file', installation.keyFile];
  const file = join(installation.directory, 'chain.jsonl');
  const server = await HaloServer.start(installation, place);
  t.teardown(() => server.stop('SIGKILL'));
  await server.enroll();
  for (const command of [['tail'], ['export', file]]) {
    const { code, err } = await halo(...command, ...place);
    t.equal(code, 3, 'rejected while a server runs');
    t.match(err, /is using the data directory .* Omit --data-dir to call that server/);
  }
  await server.stop();

  const tail = await halo('tail', '-n', '2', '--json', ...place);
  t.strictSame([tail.code, kinds(tail.out)], [0, ['device.enrolled', 'server.stopped']], tail.err);
  const one = await halo('tail', '--kind', 'device.enrolled', ...place);
  t.match(one.out, /^ +\d+ {2}\S+Z {2}device\.enrolled {2}.*\n$/);
  t.equal((await halo('tail', '--follow', ...place)).code, 2, 'there is no other writer');

  const unsigned = await halo('export', file, ...place);
  t.equal(unsigned.code, 0);
  t.match(unsigned.err, /without a signing key the export has no final checkpoint/);
  matches(t, await verdictOf(file), { status: 'incomplete', records: 5 }, 'no final checkpoint');

  const signed = await halo('export', file, ...place, ...key, '--json');
  matches(t, JSON.parse(signed.out), { file, records: 6, endsInCheckpoint: true });
  matches(t, await verdictOf(file), { status: 'verified', records: 6 });
  const published = JSON.parse(readFileSync(join(dataDir, 'published-checkpoints.json'), 'utf8'));
  t.equal(published.checkpoints.at(-1).seq, 5, 'the server keeps the checkpoint');
  const standard = await halo('export', '-', ...place, ...key);
  t.equal(kinds(standard.out).length, 7, 'stdout has only the chain');

  const again = await HaloServer.start(installation, place);
  t.teardown(() => again.stop('SIGKILL'));
  matches(t, (await again.admin('GET', '/api/v1/audit?tail=1')).json.items, [{ seq: 7 }]);
});

t.test('a directory without an audit log is left untouched', async (t) => {
  const dir = t.testdir({ empty: {} });
  for (const name of ['empty', 'missing']) {
    const { code, err } = await halo('tail', '--data-dir', join(dir, name));
    t.strictSame([code, /check that it is a data directory/.test(err)], [1, true]);
  }
  t.strictSame(readdirSync(join(dir, 'empty')), []);
  const key = ['--signing-key-file', 'x'];
  t.equal((await halo('export', 'x', ...key)).code, 2, 'a server has its own key');
});

t.test('a database can be read with or without running servers', async (t) => {
  const { installation, database, servers, stop } = await startReplicas(1);
  t.teardown(stop);
  const path = (name: string): string => join(installation.directory, name);
  const urlFile = (name: string, url: string): string[] => {
    writeFileSync(path(name), url);
    chmodSync(path(name), 0o600);
    return ['--database-url-file', path(name)];
  };
  const place = urlFile('command.url', database.url);
  const key = ['--signing-key-file', installation.keyFile];
  mkdirSync(path('out'));
  const file = path('out/chain.jsonl');

  const following = follow(t, place);
  await following.printed('"seq":', 'the newest record is shown');
  await servers[0]?.enroll();
  await following.printed('"kind":"device.enrolled"', 'new records are followed');
  await following.stop();
  const beside = await halo('export', file, ...place, ...key);
  t.equal(beside.code, 0, beside.err);
  t.equal((await verdictOf(file)).status, 'verified');

  await allChained({ database });
  const release = await holdDrains(t, database.url);
  await servers[0]?.enroll('bea');
  await Promise.all(servers.map((server) => server.stop('SIGKILL')));
  const waiting = await halo('export', file, ...place);
  t.match(waiting.err, /halo: 2 more events are waiting to be chained\n/);
  await release();
  const whole = await halo('export', file, ...place, ...key);
  t.strictSame([whole.code, whole.err], [0, '']);
  t.match(readFileSync(file, 'utf8'), /"user":"bea"/, 'chained by the command itself');
  t.equal((await verdictOf(file)).status, 'verified');
  t.strictSame(readdirSync(path('out')), ['chain.jsonl']);

  await database.sql("CREATE ROLE auditor LOGIN PASSWORD 'reads'");
  await database.sql('GRANT SELECT ON ALL TABLES IN SCHEMA public TO auditor');
  const url = new URL(database.url);
  url.username = 'auditor';
  url.password = 'reads';
  const auditor = await halo('export', file, ...urlFile('auditor.url', url.href));
  t.equal(auditor.code, 0, `a read-only role works: ${auditor.err}`);
  matches(t, await verdictOf(file), { status: 'verified' }, 'it ended in a checkpoint already');
});
