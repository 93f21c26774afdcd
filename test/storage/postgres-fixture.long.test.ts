/** The PostgreSQL of the tests starts anywhere, and never outlives the process that started it. */
import { chmodSync, existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import t, { type Test } from 'tap';
import { openDatabases, SHARED_PORT, startCluster } from '../fixtures/postgres/database.js';
import { until } from '../fixtures/postgres/stores.js';
import { type Child, start } from '../fixtures/programs/child.js';

interface Holder {
  readonly process: Child;
  readonly pid: number;
  readonly dataDir: string;
  readonly url: string;
}

const HOLDER = fileURLToPath(new URL('./fixtures/postgres-holder.js', import.meta.url));

async function startHolder(t: Test, environment: NodeJS.ProcessEnv = {}): Promise<Holder> {
  const child = start(t, process.execPath, [HOLDER], {
    env: { ...process.env, ...environment },
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const { value } = await createInterface({ input: child.stdout })[Symbol.asyncIterator]().next();
  return { process: child, ...(JSON.parse(value!) as Omit<Holder, 'process'>) };
}

function lives(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

/** An empty cache folder, so that the once-per-machine setup runs again. */
function freshFolder(t: Test, mode: number): string {
  const folder = mkdtempSync('/tmp/halos-fixture-');
  chmodSync(folder, mode);
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

t.test('a server ends with the process that started it, even by SIGKILL', async (t) => {
  const holder = await startHolder(t);
  t.ok(lives(holder.pid));
  holder.process.signal('SIGKILL');
  await until('the server has ended', () => !lives(holder.pid));
  await until('its data are gone', () => !existsSync(holder.dataDir));
});

t.test('processes that need the binaries concurrently on a new machine all get them', async (t) => {
  const TMPDIR = freshFolder(t, 0o777);
  const holders = await Promise.all([1, 2].map(() => startHolder(t, { TMPDIR })));
  for (const { url } of holders) {
    const client = new pg.Client({ connectionString: url });
    await client.connect();
    t.strictSame((await client.query('SELECT 1 AS one')).rows, [{ one: 1 }]);
    await client.end();
  }
  for (const holder of holders) {
    holder.process.signal('SIGKILL');
    await until('its data are gone', () => !existsSync(holder.dataDir));
  }
  const [cache = ''] = readdirSync(TMPDIR);
  const made = readdirSync(`${TMPDIR}/${cache}`);
  t.match(
    made.join(),
    /^cluster-[^,]*(,download-[^,]*,server)?$/,
    'no temporary copy is left over',
  );
});

t.test('the fixture works with a temporary folder that only this user may enter', async (t) => {
  const TMPDIR = freshFolder(t, 0o700);
  const holder = await startHolder(t, { TMPDIR, HOME: TMPDIR });
  t.ok(lives(holder.pid));
  holder.process.signal('SIGKILL');
  await until('its data are gone', () => !existsSync(holder.dataDir));
});

t.test('test files that share a server get separate databases, and clean them up', async (t) => {
  const cluster = await startCluster();
  const before = process.env[SHARED_PORT];
  process.env[SHARED_PORT] = String(cluster.server.port);
  t.teardown(async () => {
    if (before === undefined) delete process.env[SHARED_PORT];
    else process.env[SHARED_PORT] = before;
    await cluster.stop();
  });
  const names = async (): Promise<unknown[]> => {
    const rows = await cluster.server.sql(
      "SELECT datname FROM pg_database WHERE starts_with(datname, 'halo_test') ORDER BY oid",
    );
    return rows.map(({ datname }) => datname);
  };
  const one = await openDatabases();
  const two = await openDatabases();
  const made = [await one.database(), await one.emptyDatabase(), await two.database()];
  t.strictSame(
    await names(),
    made.map(({ name }) => name),
  );
  const client = new pg.Client({ connectionString: made[0]?.url });
  client.on('error', () => undefined);
  await client.connect();
  await one.stop();
  t.strictSame(await names(), [made[2]?.name], 'even with open connections');
  await two.stop();
  t.strictSame(await names(), []);
});
