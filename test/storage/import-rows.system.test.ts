/** Importing a stopped file backend into PostgreSQL preserves its rows. */
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import t from 'tap';
import { COPIED_TABLES, type CopySource } from '#storage/copied-rows.js';
import { startStorageThread } from '#storage/file/client/storage-thread.js';
import { StoppedStore } from '#storage/file/directory/stopped-store.js';
import { tableOf } from '#storage/postgres/import/copied-tables.js';
import { importStore, requireImportable } from '#storage/postgres/import/import.js';
import type { Store, StoredRecord } from '#storage/store.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { codeOf, openStore, until } from '../fixtures/postgres/stores.js';
import { start } from '../fixtures/programs/child.js';
import { openInProcess } from '../fixtures/replicas/file-store-in-process.js';
import { makeStoppedDirectory } from '../fixtures/stopped-directory.js';

/** A table that is neither copied nor listed here fails a test, so a new one needs a decision. */
const NOT_COPIED = [
  // Filled by the migrations. The import updates the write format and the audit log's head.
  'halo_store',
  'halo_audit_head',
  'halo_schema_migrations',
  // They describe running processes.
  'halo_leases',
  'halo_replicas',
  'halo_gateway_acks',
  // The file backend has no outbox.
  'halo_evidence_outbox',
  'halo_evidence_writers',
  // Rebuilt from the audit log.
  'halo_audit_blocks',
  'halo_audit_marks',
  // Filled from the copied documents.
  'halo_calls',
  'halo_call_batches',
  'halo_spend',
  'halo_rule_counts',
  // The file backend derives it from its records.
  'halo_prompts',
];

/** More than the shortest TTL that `makeStoppedDirectory` writes. */
const SHORT_TTL_MS = 100;

const databases = await openDatabases();
t.teardown(() => databases.stop());

/** Everything that a store returns for the source's keys. */
async function contents(store: Store, source: StoppedStore): Promise<unknown> {
  const names = {
    kv: new Set<string>(),
    counters: new Set<string>(),
    sightings: new Set<string>(),
  };
  for (const { rows } of source.rows(0)) {
    for (const { table, values } of rows) {
      if (table in names) names[table as keyof typeof names].add(String(values[0]));
    }
  }
  // Keyed by name, because a replay may return a record that a later one replaces.
  const records = new Map<string, StoredRecord>();
  const { cursors } = await store.replay(['one', 'two'], (page) => {
    for (const one of page) records.set(`${one.stream} ${one.key ?? one.id}`, one);
  });
  return {
    records: [...records.values()].sort((one, other) => one.id - other.id),
    cursors,
    kv: await store.kv.get([...names.kv]),
    counters: await store.counters([...names.counters]),
    sightings: await store.lastSeenOf([...names.sightings]),
    documents: [
      await store.listDocuments('kind-0', '', 1_000),
      await store.listDocuments('kind-1', '', 1_000),
    ],
    chain: await store.evidence.page(-1, 10_000),
    head: await store.evidence.head(),
  };
}

t.test('an imported database returns the same data as the files', async (t) => {
  for (const logBytesMin of [20_000, 10_000_000]) {
    const seed = Math.floor(Math.random() * 1e9);
    const dataDir = t.testdir();
    await makeStoppedDirectory(dataDir, { seed, logBytesMin });
    const writtenAtMs = Date.now();
    const source = await StoppedStore.open({ dataDir });
    const database = await databases.database();
    // No row may expire between the import and the checks.
    await until('the short-lived rows have expired', () => Date.now() > writtenAtMs + SHORT_TTL_MS);
    await importStore({ url: database.ownerUrl, rowsMax: 7 }, source);
    for (const table of ['halo_kv', 'halo_documents', 'halo_counters']) {
      const expired = `SELECT 1 FROM ${table} WHERE expires_at <= now()`;
      t.strictSame(await database.sql(expired), [], `no expired rows in ${table}`);
    }
    const files = openInProcess(dataDir);
    const expected = await contents(files.connect(), source);
    await files.close();
    t.strictSame(await contents(openStore(t, database.url), source), expected, `seed ${seed}`);
  }
});

/** A source that delays the end of the import until `until` resolves. */
function delayedSource(source: StoppedStore, until: () => unknown): CopySource {
  const { newestTimeMs, head, bytes } = source;
  return {
    newestTimeMs,
    head,
    bytes,
    rows: (nowMs) => source.rows(nowMs),
    chainRows: () => source.chainRows(),
    requireUnused: async () => {
      await until();
      await source.requireUnused();
    },
  };
}

t.test('the import specifies how every table and column is handled', async (t) => {
  const { sql } = await databases.database();
  const columns = await sql(`
    SELECT table_name AS name, array_agg(column_name::text ORDER BY column_name) AS columns,
      bool_or(is_identity = 'YES') AS is_numbered
    FROM information_schema.columns WHERE table_schema = 'public' GROUP BY table_name`);
  const copied = new Map(COPIED_TABLES.map((table) => [tableOf(table).name, tableOf(table)]));
  for (const { name, columns: found, is_numbered } of columns) {
    const table = copied.get(String(name));
    if (table === undefined) {
      t.ok(NOT_COPIED.includes(String(name)), `${name} is known to need no copy`);
      continue;
    }
    t.strictSame(found, [...table.columns].sort(), `copied-tables.ts has the columns of ${name}`);
    t.notOk(is_numbered, `${name}: copied rows would need ALTER TABLE … RESTART`);
  }
  t.equal(columns.length, copied.size + NOT_COPIED.length, 'no table is missing');
});

t.test('writes are blocked while rows are copied', async (t) => {
  const dataDir = t.testdir();
  await makeStoppedDirectory(dataDir, { seed: 1, commits: 20 });
  const database = await databases.database();
  const write = "INSERT INTO halo_leases VALUES ('controller', 'replica', 1, now())";
  let written: Promise<unknown> | undefined;
  const onProgress = (): void => {
    written ??= database.sql(`SET lock_timeout = 50; ${write}`).catch(({ code }) => code);
  };
  await importStore(
    { url: database.ownerUrl, onProgress },
    delayedSource(await StoppedStore.open({ dataDir }), () => written),
  );
  t.equal(await written, '55P03', 'the lock wait timed out');
});

t.test('a server started during the import rolls it back', async (t) => {
  const dataDir = t.testdir();
  await makeStoppedDirectory(dataDir, { seed: 1, commits: 20 });
  const source = await StoppedStore.open({ dataDir });
  const { ownerUrl: url } = await databases.database();
  const server = await startStorageThread({ dataDir });
  t.equal(await codeOf(() => importStore({ url }, source)), 'directory_held');
  await server.close();
  t.equal(await codeOf(() => importStore({ url }, source)), 'directory_held', 'already used');
  await importStore({ url }, await StoppedStore.open({ dataDir }));
});

t.test('a retry detects an import whose commit response was lost', async (t) => {
  const dataDir = t.testdir();
  await makeStoppedDirectory(dataDir, { seed: 1, commits: 20 });
  const source = await StoppedStore.open({ dataDir });
  const { ownerUrl: url } = await databases.database();
  const proxy = await TcpProxy.start(databases.server);
  t.teardown(() => proxy.stop());
  proxy.watchResponses((chunk) => (chunk.includes('COMMIT') ? 'cut' : 'pass'));
  t.equal(await codeOf(() => importStore({ url: proxy.urlOf(url) }, source)), 'outcome_unknown');
  t.equal(await codeOf(() => importStore({ url }, source)), 'database_not_empty');
});

t.test('an import that is killed leaves everything or nothing', async (t) => {
  const dataDir = t.testdir();
  await makeStoppedDirectory(dataDir, { seed: 2 });
  const source = await StoppedStore.open({ dataDir });
  const { ownerUrl: url } = await databases.database();
  const program = fileURLToPath(new URL('./fixtures/importer.js', import.meta.url));
  let isComplete = false;
  for (let steps = 1; !isComplete; steps += 2) {
    const importer = start(t, process.execPath, [program, dataDir, url]);
    for (let step = 1; step <= steps && !isComplete; step += 1) {
      const [output] = (await once(importer.stdout, 'data')) as [string];
      isComplete = output.endsWith('!');
      if (step < steps) importer.stdin.write('.');
    }
    await importer.stop('SIGKILL');
    if (isComplete) t.ok(steps > 5, `killed at every second step of ${steps}`);
    else await requireImportable({ url }, source);
  }
  t.equal(await codeOf(() => requireImportable({ url }, source)), 'database_not_empty');
});
