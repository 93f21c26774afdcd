/** The output and exit codes of `halo-server migrate` on a real database or data directory. */
import { join } from 'node:path';
import t from 'tap';
import { runHaloServer } from '#apps/server/commands/program.js';
import { matches } from '#test/fixtures/match.js';
import { openDatabases } from '#test/fixtures/postgres/database.js';
import {
  type RanInProcess,
  runInProcess,
  urlFileOf,
} from '#test/fixtures/programs/run-in-process.js';

const cluster = await openDatabases();
t.teardown(() => cluster.stop());

function run(...args: string[]): Promise<RanInProcess> {
  return runInProcess(runHaloServer, ['migrate', ...args]);
}

t.test('an empty database is planned, rejected, migrated and then accepted', async (t) => {
  const database = await cluster.emptyDatabase();
  const file = urlFileOf(database.ownerUrl);
  const planned = await run('--database-url-file', file, '--plan');
  matches(t, planned, { exitCode: 0, err: '' });
  t.match(planned.out, /schema version 0\. To apply:\n {2}0001 init\n/);

  const refused = await run('--database-url-file', file, '--check');
  matches(t, refused, { exitCode: 3, out: '' });
  t.match(refused.err, /run halo-server migrate.*\(schema_behind\)/);

  const serving = urlFileOf(database.url);
  matches(t, await run('--database-url-file', serving), {
    exitCode: 1,
    err: /42501: permission denied .* a migration lacks the owner’s URL\. \(store_unavailable\)\n/,
  });
  const elsewhere = urlFileOf(database.url.replace(/[^/]+$/, 'no_such_database'));
  matches(t, await run('--database-url-file', elsewhere), {
    exitCode: 1,
    err: /returned 3D000: the database in the URL does not exist\./,
  });

  matches(t, await run('--database-url-file', file), {
    exitCode: 0,
    out: /^Migrated from schema version 0 to \d+:\n {2}0001 init\n/,
  });
  matches(t, await run('--database-url-file', file), { exitCode: 0, out: /^Nothing to do: / });
  matches(t, await run('--database-url-file', file, '--plan'), {
    exitCode: 0,
    out: /^Nothing to do/,
  });
  matches(t, await run('--database-url-file', serving, '--check'), {
    exitCode: 0,
    out: /is compatible with this version\.\nWarning: fsync is off/,
  });
});

t.test('--check fails on a read-only database', async (t) => {
  const database = await cluster.database();
  const check = ['--database-url-file', urlFileOf(database.url), '--check'];
  await database.sql(`ALTER DATABASE ${database.name} SET default_transaction_read_only = on`);
  matches(t, await run(...check), {
    exitCode: 1,
    out: '',
    err: /read-only\. \(store_unavailable\)/,
  });
});

t.test('a newer database is rejected unless it still supports this version', async (t) => {
  const database = await cluster.database();
  const file = urlFileOf(database.ownerUrl);
  const add = (minBinary: number): string =>
    `INSERT INTO halo_schema_migrations (version, min_binary, name)
     VALUES (999, ${minBinary}, 'x')`;
  await database.sql(add(1));
  matches(t, await run('--database-url-file', file, '--check'), { exitCode: 0 });
  matches(t, await run('--database-url-file', file, '--plan'), { out: /newer than this release/ });
  await database.sql('DELETE FROM halo_schema_migrations WHERE version = 999');
  await database.sql(add(999));
  for (const action of ['--check', '--json']) {
    t.equal((await run('--database-url-file', file, action)).exitCode, 3, action);
  }
});

t.test('a replica that is too old is named, with exit code 3', async (t) => {
  const database = await cluster.database();
  await database.sql("INSERT INTO halo_replicas VALUES ('old-one', 2, now() + interval '1 hour')");
  matches(t, await run('--database-url-file', urlFileOf(database.ownerUrl)), {
    exitCode: 3,
    err: /old-one.*\(replica_outdated\)/,
  });
});

t.test('--new-epoch changes the epoch, even with the serving role', async (t) => {
  const empty = await cluster.emptyDatabase();
  matches(t, await run('--database-url-file', urlFileOf(empty.ownerUrl), '--new-epoch'), {
    exitCode: 3,
    err: /not initialized.*\(schema_behind\)/,
  });
  const database = await cluster.database();
  const epoch = async () => (await database.sql('SELECT epoch FROM halo_store'))[0]?.['epoch'];
  const from = await epoch();
  const done = await run('--database-url-file', urlFileOf(database.url), '--new-epoch', '--json');
  const to = await epoch();
  matches(t, JSON.parse(done.out), { ok: true, from, to });
  t.match(to, /^[0-9a-f]{16}$/);
  t.not(to, from);
});

t.test('with --json, both a result and an error are one JSON object', async (t) => {
  const database = await cluster.emptyDatabase();
  const file = urlFileOf(database.ownerUrl);
  const refused = await run('--database-url-file', file, '--check', '--json');
  t.equal(refused.exitCode, 3);
  matches(t, JSON.parse(refused.out), { ok: false, code: 'schema_behind', message: /migrate/ });
  const done = await run('--database-url-file', file, '--json');
  const result = JSON.parse(done.out);
  matches(t, result, { ok: true, from: 0 });
  t.strictSame(result.applied[0], { version: 1, name: 'init' });
});

t.test('no part of a database URL is printed', async (t) => {
  const urls: ReadonlyArray<readonly [string, number]> = [
    ['postgres://halo:hunter2@db.example/halo', 3],
    ['postgres://halo:hunter2@127.0.0.1:1/halo', 1],
    ['mysql://halo:hunter2@127.0.0.1/halo', 1],
    ['two urls postgres://halo:hunter2@127.0.0.1/halo', 1],
    ['', 1],
  ];
  for (const [url, exitCode] of urls) {
    const ran = await run('--database-url-file', urlFileOf(url));
    t.equal(ran.exitCode, exitCode, url);
    t.not(ran.err, '');
    t.notMatch(ran.out + ran.err, /hunter2|db\.example/);
  }
  matches(t, await run('--database-url-file', join(t.testdir({}), 'none')), {
    exitCode: 1,
    err: /Cannot read the database URL.*ENOENT/,
  });
});

t.test('invalid usage of migrate exits with code 2', async (t) => {
  const secret = 'postgres://halo:hunter2@127.0.0.1/halo';
  const wrong = [
    [],
    ['--database-url-file', 'x', '--plan', '--check'],
    ['--database-url-file', secret],
    [`--database-url=${secret}`],
    ['--database-url', secret],
    ['--database-url-file', 'x', secret],
    ['--bogus'],
  ];
  for (const args of wrong) {
    const ran = await run(...args);
    t.equal(ran.exitCode, 2, args.join(' '));
    t.equal(ran.out, '');
    t.not(ran.err, '');
    t.notMatch(ran.err, /hunter2/);
  }
});
