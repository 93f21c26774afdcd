/** `halo move-to-postgres` with a real `halo up`, and after each failure that it can meet. */
import { existsSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { WITHIN_MS } from '../../fixtures/gateway/site.js';
import { containing, matches } from '../../fixtures/match.js';
import { openDatabases, type TestDatabase } from '../../fixtures/postgres/database.js';
import { start } from '../../fixtures/programs/child.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { NewSetup, programPath } from '../../fixtures/programs/new-setup.js';

const databases = await openDatabases();
t.teardown(() => databases.stop());

function saveUrls(setup: NewSetup, { url, ownerUrl }: Pick<TestDatabase, 'url' | 'ownerUrl'>) {
  writeFileSync(join(setup.home, 'halos/secrets/database-url'), url);
  writeFileSync(join(setup.home, 'halos/secrets/owner-url'), ownerUrl);
}

async function usedSetup(t: Test, edit = (text: string) => text) {
  const setup = await NewSetup.init(t, ['anthropic']);
  setup.edit('halos/server.env', edit);
  await setup.up();
  await setup.must('halo', 'kill', 'agent', 'runaway', '--yes', '--reason', 'loops');
  const database = await databases.emptyDatabase();
  saveUrls(setup, database);
  return { setup, database, move: () => setup.run('halo', 'move-to-postgres') };
}

const namesIn = (setup: NewSetup, folder: string): string[] =>
  existsSync(join(setup.home, folder)) ? readdirSync(join(setup.home, folder)).sort() : [];

/** Leaves what a crash between the import's commit and the directory's retirement would. */
function removeMarker(setup: NewSetup): void {
  const logs = namesIn(setup, 'halos/data/server').filter((name) => name.startsWith('log-'));
  rmSync(join(setup.home, 'halos/data/server', logs.at(-1)!));
}

t.test('a move keeps kills, archives and checkpoints, and the files can then go', async (t) => {
  const { setup, database, move } = await usedSetup(t, (text) =>
    text.replace('ARCHIVE_AFTER=7d', 'ARCHIVE_AFTER=1s').replaceAll('\n', '\r\n'),
  );
  const isArchived = () => namesIn(setup, 'halos/data/server/archive').some((n) => /gz$/.test(n));
  await eventually(isArchived, WITHIN_MS, 'an archive');
  await setup.admin('GET', '/audit/checkpoint');

  saveUrls(setup, { ...database, url: (await databases.database()).url });
  matches(t, await move(), { code: 3, out: /Created the tables/, err: /different databases/ });
  saveUrls(setup, database);
  await database.sql('REVOKE UPDATE ON halo_store FROM halo_serving');
  matches(t, await move(), { code: 3, err: /cannot use the table halo_store/ });
  await database.sql('GRANT UPDATE ON halo_store TO halo_serving');
  matches(t, await move(), { code: 3, err: /The database is ready. Stop Halos/ });
  await setup.must('halo', 'kill', 'agent', 'later', '--yes', '--reason', 'the server still runs');

  await setup.stop();
  matches(t, await move(), {
    code: 0,
    out: /Imported .*can delete data\/server.*no longer writes.*Sign-in links/s,
  });
  t.equal(
    setup.read('halos/secrets/signing-key.pem.published-checkpoints.json'),
    setup.read('halos/data/server/published-checkpoints.json'),
  );
  matches(t, await move(), { code: 0, out: /already uses PostgreSQL/ });
  rmSync(join(setup.home, 'halos/data/server'), { recursive: true });
  const live = ['--database-url-file', 'halos/secrets/database-url'];
  const archives = ['--audit-archive-dir', 'halos/data/archive'];
  const verified = await setup.run('halo-verify', ...live, ...archives);
  matches(t, verified, { code: 0, out: /^verified/ });
  await setup.up();
  matches(t, await setup.must('halo', 'status'), /backend +postgres/);
  const kills = await setup.must('halo', 'kill', 'list');
  for (const name of ['runaway', 'later']) matches(t, kills, containing(name));
});

t.test('a move continues after a failure, but never from an outdated copy', async (t) => {
  const { setup, move } = await usedSetup(t);
  await setup.stop();
  const obstacle = join(setup.home, 'halos/data/archive');
  writeFileSync(obstacle, '');
  matches(t, await move(), { code: 1, out: /Imported/ });
  await t.rejects(setup.up(), /imported into a database/);
  removeMarker(setup);
  matches(t, await move(), { code: 1, out: /already imported/ });

  removeMarker(setup);
  await setup.up();
  await setup.must('halo', 'kill', 'agent', 'later', '--yes', '--reason', 'only in the files');
  await setup.stop();
  matches(t, await move(), { code: 3, err: /copy in the database is outdated/ });

  saveUrls(setup, await databases.emptyDatabase());
  matches(t, await move(), { code: 1, out: /Imported/ });
  rmSync(obstacle);
  matches(t, await move(), { code: 0, out: /already imported/ });
  await setup.up();
  matches(t, await setup.must('halo', 'kill', 'list'), containing('later'));
});

t.test('a move survives kill -9, and rejects the database of another setup', async (t) => {
  const { setup, database, move } = await usedSetup(t, (text) =>
    text.replace(/^HALO_(ADMIN_TOKEN|TOKEN_KEY)_FILE=.*$/gm, ''),
  );
  await setup.stop();
  for (const sign of ['Created the tables', 'Imported']) {
    const args = [programPath('halo'), 'move-to-postgres'];
    const child = start(t, process.execPath, args, { cwd: setup.home, env: setup.environment });
    child.stdout.on('data', () => child.out.includes(sign) && child.signal('SIGKILL'));
    await child.ended();
  }
  t.equal((await move()).code, 0);
  await setup.up();
  matches(t, await setup.must('halo', 'kill', 'list'), containing('runaway'));
  matches(t, setup.read('halos/server.env'), /^HALO_TOKEN_KEY_FILE=data\/server\/token-key.pem$/m);

  const other = await usedSetup(t);
  saveUrls(other.setup, database);
  matches(t, await other.move(), { code: 3, err: /database_not_empty/ }, 'before any downtime');
  await other.setup.stop();
  matches(t, await other.move(), { code: 3, err: /database_not_empty/ });
  await other.setup.up();
  matches(t, await other.setup.must('halo', 'status'), /backend +file/);
});

t.test('an error names the URL that is wrong', async (t) => {
  const { setup, database, move } = await usedSetup(t);
  const missing = (url: string): string => url.replace(/(@[^/]*\/)/, '$1missing');
  saveUrls(setup, { ...database, ownerUrl: missing(database.ownerUrl) });
  matches(t, await move(), { err: /The URL is in .*owner-url/ });
  saveUrls(setup, { ...database, url: missing(database.url) });
  matches(t, await move(), { err: /The URL is in .*database-url/ });
});

const IMPORTS = {
  'a move': [programPath('halo'), 'move-to-postgres'],
  'an import': [
    programPath('halo-server'),
    'import',
    '--retire',
    '--from-data-dir=halos/data/server',
    '--database-url-file=halos/secrets/owner-url',
    '--signing-key-file=halos/secrets/signing-key.pem',
  ],
};

for (const [name, args] of Object.entries(IMPORTS)) {
  t.test(`nothing uses the files between the commit of ${name} and their retirement`, async (t) => {
    const { setup, database, move } = await usedSetup(t);
    matches(t, await move(), { code: 3, err: /The database is ready/ });
    await setup.stop();
    await database.sql(`
      CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql
        AS 'BEGIN PERFORM pg_sleep(1); RETURN NULL; END';
      CREATE CONSTRAINT TRIGGER pause AFTER INSERT ON halo_audit INITIALLY DEFERRED
        FOR EACH ROW WHEN (NEW.seq = 0) EXECUTE FUNCTION pause()`);
    const first = start(t, process.execPath, args, { cwd: setup.home, env: setup.environment });
    const sleepers = `SELECT 1 FROM pg_stat_activity
      WHERE wait_event = 'PgSleep' AND datname = current_database()`;
    const isCommitting = async () => (await database.sql(sleepers)).length > 0;
    await eventually(isCommitting, WITHIN_MS, 'the commit');
    first.signal('SIGSTOP');
    await t.rejects(setup.up(), 'a server cannot start');
    if (name === 'a move') matches(t, await move(), { code: 3, err: /wait for the other command/ });
    first.signal('SIGCONT');
    t.equal((await first.ended()).code, 0);
  });
}
