/**
 * Starts two replicas by running the SQL and commands of docs/operations/postgresql.md in order.
 * Only addresses, ports and the secrets directory differ.
 */
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import pg from 'pg';
import t, { type Test } from 'tap';
import { containing, matches } from '../fixtures/match.js';
import { type PostgresServer, startPostgres } from '../fixtures/postgres/server.js';
import { mustRun, start, succeeds } from '../fixtures/programs/child.js';

const PAGE = readFileSync(
  fileURLToPath(new URL('../../../docs/operations/postgresql.md', import.meta.url)),
  {
    encoding: 'utf8',
  },
);
const PROGRAMS = fileURLToPath(new URL('../../src/cli', import.meta.url));
const [, GUIDE = ''] = PAGE.split('\n## Set up two replicas\n');

/** The fenced blocks of the guide in that language, in order. */
function blocks(language: string): string[] {
  const pattern = new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\``, 'gm');
  return [...(GUIDE.split('\n## ')[0] ?? '').matchAll(pattern)].map(([, text = '']) => text);
}

/** Runs as a non-superuser, like the administrator of a managed database. */
async function runSql(server: PostgresServer, block: string): Promise<void> {
  const database = block.startsWith('-- in the database halos') ? 'halos' : 'postgres';
  const client = new pg.Client(server.url('administrator', 'of-roles', database));
  await client.connect();
  try {
    // One statement at a time, because CREATE DATABASE cannot run in a transaction.
    for (const statement of block.replaceAll(/^--.*$/gm, '').split(';')) {
      if (statement.trim() !== '') await client.query(statement);
    }
  } finally {
    await client.end();
  }
}

/** An environment in which `halo` and `halo-server` are the programs compiled with this test. */
function withPrograms(t: Test): NodeJS.ProcessEnv {
  const folder = t.testdir({});
  for (const name of ['halo', 'halo-server']) {
    const script = `#!/bin/sh\nexec node "${PROGRAMS}/${name}.js" "$@"\n`;
    writeFileSync(join(folder, name), script, { mode: 0o755 });
  }
  const kept = Object.entries(process.env).filter(([name]) => !name.startsWith('HALO_'));
  return { ...Object.fromEntries(kept), PATH: `${folder}:${process.env['PATH']}` };
}

interface Replica {
  readonly url: string;
  /** Resolves with its exit code. */
  stop(): Promise<unknown>;
}

/** Starts a replica by the page's command, on free ports. */
async function startReplica(t: Test, command: string, env: NodeJS.ProcessEnv): Promise<Replica> {
  const free = { HALO_LISTEN: '127.0.0.1:0', HALO_METRICS_LISTEN: '127.0.0.1:0' };
  const text = `exec ${command.replaceAll(/127\.0\.0\.1:\d+/g, '127.0.0.1:0')}`;
  const child = start(t, 'sh', ['-ec', text], { env: { ...env, ...free } });
  await child.printed(/"Ready\."/, 60_000);
  return {
    url: /"url":"([^"]+)"/.exec(child.output)?.[1] ?? '',
    stop: () => child.stop(),
  };
}

/** Checks that the serving role can only read and write rows, as documented. */
async function checkRights(t: Test, server: PostgresServer): Promise<void> {
  const rights = await server.sql(
    `SELECT table_name, string_agg(privilege_type, ',' ORDER BY privilege_type) AS rights
     FROM information_schema.role_table_grants WHERE grantee = 'halo_serving'
     GROUP BY table_name`,
    'halos',
  );
  t.ok(rights.length > 10);
  t.strictSame([...new Set(rights.map((row) => row['rights']))], ['DELETE,INSERT,SELECT,UPDATE']);
  const [may] = await server.sql(
    `SELECT has_schema_privilege('halo_serving', 'public', 'CREATE') AS make,
       has_database_privilege('halo_serving', 'halos', 'CREATE,TEMPORARY') AS more`,
    'halos',
  );
  t.strictSame(may, { make: false, more: false });
}

const hasOpenssl = succeeds('openssl', ['version']);
const skip = hasOpenssl || process.env['CI'] === 'true' ? {} : { skip: 'openssl: missing' };

t.test('two replicas start as documented and share their state', skip, async (t) => {
  const server = await startPostgres({ auth: 'scram' });
  t.teardown(() => server.stop());
  await server.sql("CREATE ROLE administrator LOGIN CREATEROLE CREATEDB PASSWORD 'of-roles'");
  for (const block of blocks('sql')) await runSql(server, block);
  const env = withPrograms(t);
  const secrets = join(t.testdirName, 'secrets');
  const ours = (text: string): string =>
    text
      .replaceAll('/etc/halos', secrets)
      .replace(/postgres:\/\/(\w+):([\w-]+)@[^']+/g, (_, user, password) =>
        server.url(user, password, 'halos'),
      );
  const [making = '', first = '', second = '', , checking = ''] = blocks('sh').map(ours);
  const made = await mustRun('sh', ['-ec', making], { env });
  matches(t, made, containing('Migrated from schema version 0'));
  t.strictSame(readdirSync(secrets).sort(), [
    'admin-tokens',
    'database-url',
    'owner-url',
    'signing-key.pem',
  ]);
  for (const name of readdirSync(secrets)) {
    t.equal(statSync(join(secrets, name)).mode & 0o077, 0, `${name} is private`);
  }
  await checkRights(t, server);
  matches(t, second, containing('--listen 127.0.0.1:8081 --metrics-listen 127.0.0.1:9474'));
  const one = await startReplica(t, first, env);
  const other = await startReplica(t, second, env);
  const check = checking
    .replaceAll('http://127.0.0.1:8080', one.url)
    .replaceAll('http://127.0.0.1:8081', other.url);
  const stdout = await mustRun('sh', ['-ec', check], { env });
  t.match(stdout, /^killed +agent trial\n[\s\S]*\nagent +trial .* a trial\nversion +2\n$/);
  t.strictSame([await one.stop(), await other.stop()], [0, 0]);
});
