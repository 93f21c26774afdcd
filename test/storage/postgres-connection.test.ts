/** Database URL rules, and TLS verification of the server. */
import { copyFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import t from 'tap';
import { clientConfig } from '#storage/postgres/connection/client-config.js';
import { GuardedClient } from '#storage/postgres/connection/guarded-client.js';
import { toStoreError } from '#storage/postgres/database-error.js';
import { selfSigned } from '../fixtures/http/certificate.js';
import { containing, matches } from '../fixtures/match.js';
import { makeDataFolder } from '../fixtures/postgres/folders.js';
import { type PostgresServer, startPostgres } from '../fixtures/postgres/server.js';
import { writeServerCertificate } from '../fixtures/postgres/server-certificate.js';

const SECRET = 'pass-w0rd';

function codeOf(url: string, insecureTls = false): string {
  try {
    clientConfig({ url, insecureTls });
    return 'accepted';
  } catch (error) {
    const { code, message } = error as { code: string; message: string };
    t.notMatch(message, SECRET, 'no message repeats the password');
    t.notMatch(message, 'db.example', 'the host is not leaked');
    return code;
  }
}

t.test('a URL to another host must specify verify-full', async (t) => {
  const remote = `postgres://u:${SECRET}@db.example:5433/halos`;
  for (const query of ['', '?sslmode=disable', '?sslmode=require', '?sslmode=verify-ca']) {
    t.equal(codeOf(remote + query), 'database_tls_required', query);
  }
  for (const host of [
    '10.0.0.1',
    '[2001:db8::1]',
    '0.0.0.0',
    'localhost.example',
    '127.0.0.1.example',
  ]) {
    t.equal(codeOf(`postgres://u@${host}/halos`), 'database_tls_required', host);
  }
  t.equal(codeOf(`${remote}?sslmode=verify-full`), 'accepted');
  t.equal(codeOf(remote, true), 'accepted', 'unless explicitly allowed');
  t.equal(codeOf(`${remote}?sslmode=require`, true), 'accepted');
  t.throws(() => clientConfig({ url: 'postgres://u:p@ss/w#rd@127.0.0.1/halos' }), /as %2F/);
});

t.test('a URL to this machine does not need TLS', async (t) => {
  for (const host of ['localhost', '127.0.0.1', '127.9.9.9', '[::1]', '[::ffff:127.0.0.1]', '']) {
    t.equal(codeOf(`postgres://u@${host}/halos`), 'accepted', host);
  }
  t.equal(codeOf('postgres://u@/halos?host=/var/run/postgresql'), 'accepted');
  t.equal(
    codeOf('postgres://u@127.0.0.1/halos?host=db.example'),
    'database_tls_required',
    'the host parameter wins',
  );
});

t.test('an unparsable URL is rejected without being echoed', async (t) => {
  const bad = [
    `not a url ${SECRET}`,
    `mysql://u:${SECRET}@localhost/x`,
    `postgres://localhost/x?password=${SECRET}`,
    `postgres://u:${SECRET}@localhost/x?sslmode=prefer`,
    `postgres://u:${SECRET}@localhost/x?sslmode=verify-full&sslmode=disable`,
    `postgres://u:${SECRET}@localhost/x?sslmode=verify-full&uselibpqcompat=true`,
    `postgres://u:${SECRET}%zz@localhost/x`,
    `postgres://u:${SECRET}@localhost/x?sslmode=verify-ca`,
    `postgres://u:${SECRET}@localhost/x?sslmode=verify-full&sslrootcert=/nowhere/root.pem`,
    `postgres://u:${SECRET}@one,two/x?sslmode=verify-full`,
    `postgres://:${SECRET}@localhost/x`,
  ];
  for (const url of bad) t.equal(codeOf(url), 'database_url_invalid', url);
});

t.test('environment variables do not affect where and how to connect', async (t) => {
  const before = { ...process.env };
  t.teardown(() => {
    for (const name of Object.keys(process.env)) if (!(name in before)) delete process.env[name];
    Object.assign(process.env, before);
  });
  process.env.PGHOST = 'db.example';
  process.env.PGSSLMODE = 'no-verify';
  process.env.PGPORT = '1';
  process.env.PGDATABASE = 'other';
  const client = new pg.Client(clientConfig({ url: `postgres://u%40x:p%3A1@/halos` }));
  t.strictSame(
    [client.host, client.port, client.database, client.user, client.password, client.ssl],
    ['localhost', 5432, 'halos', 'u@x', 'p:1', false],
  );
});

async function startWithCertificate(
  host: string,
  auth: 'trust' | 'scram' = 'trust',
): Promise<{ server: PostgresServer; root: string }> {
  const dataDir = makeDataFolder();
  const root = writeServerCertificate(dataDir, host);
  return { server: await startPostgres({ dataDir, auth, settings: ['ssl = on'] }), root };
}

async function connects(server: PostgresServer, query: string): Promise<string> {
  const url = `${server.superuserUrl()}?${query}`;
  const client = new GuardedClient(clientConfig({ url }));
  try {
    await client.connect();
    const { rows } = await client.query<{ ssl: boolean }>(
      'SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()',
    );
    return rows[0]?.ssl === true ? 'encrypted' : 'plain';
  } catch (error) {
    return String((error as { code?: unknown }).code);
  } finally {
    await client.end();
  }
}

t.test('verify-full checks the certificate and the name in it', async (t) => {
  const right = await startWithCertificate('127.0.0.1');
  const wrong = await startWithCertificate('other.example');
  t.teardown(() => Promise.all([right.server.stop(), wrong.server.stop()]));
  t.equal(await connects(right.server, 'sslmode=disable'), 'plain');
  t.equal(
    await connects(right.server, `sslmode=verify-full&sslrootcert=${right.root}`),
    'encrypted',
  );
  const code = await connects(right.server, 'sslmode=verify-full');
  t.equal(code, 'DEPTH_ZERO_SELF_SIGNED_CERT');
  matches(t, toStoreError({ code }).message, containing('add sslrootcert=FILE'));
  t.equal(
    await connects(wrong.server, `sslmode=verify-full&sslrootcert=${wrong.root}`),
    'ERR_TLS_CERT_ALTNAME_INVALID',
  );
  t.equal(await connects(wrong.server, `sslmode=verify-ca&sslrootcert=${wrong.root}`), 'encrypted');
  t.equal(await connects(wrong.server, `sslmode=require`), 'encrypted');
  t.equal(
    await connects(wrong.server, `sslmode=require&sslrootcert=${right.root}`),
    'DEPTH_ZERO_SELF_SIGNED_CERT',
  );
  t.equal(
    await connects(right.server, 'sslrootcert=system'),
    'DEPTH_ZERO_SELF_SIGNED_CERT',
    'the certificate is untrusted, and is verified without sslmode',
  );
});

t.test('new connections use a renewed certificate and password', async (t) => {
  const { server, root } = await startWithCertificate('127.0.0.1', 'scram');
  t.teardown(() => server.stop());
  const folder = t.testdir({ 'ca.crt': selfSigned('127.0.0.1').certificate });
  const ca = join(folder, 'ca.crt');
  const urlFile = join(folder, 'url');
  const renewed = `${server.superuserUrl()}?sslmode=verify-full&sslrootcert=${ca}`;
  const url = renewed.replace(/:[^:]*@/, ':expired@');
  const pool = new pg.Pool({
    ...clientConfig({ url, urlFiles: { [url]: urlFile } }),
    Client: GuardedClient,
    maxUses: 1,
  });
  t.teardown(() => pool.end());
  const attempt = () =>
    pool.query('SELECT 1').then(
      () => 'connected',
      ({ code }) => code,
    );
  t.equal(await attempt(), 'DEPTH_ZERO_SELF_SIGNED_CERT');
  copyFileSync(root, ca);
  t.equal(await attempt(), '28P01', 'the certificate is trusted, but the password is wrong');
  writeFileSync(urlFile, `\ufeff# rotated\r\n${renewed}\r\n`);
  t.equal(await attempt(), 'connected');
  writeFileSync(urlFile, url.replace(/\/\w+\?/, '/other?'));
  t.equal(await attempt(), 'connected', 'a URL of another database is ignored');
  rmSync(folder, { recursive: true });
  t.equal(await attempt(), 'connected', 'missing files keep the last credentials');
});

t.test('channel binding is used when the URL requests it', async (t) => {
  const { server, root } = await startWithCertificate('127.0.0.1', 'scram');
  t.teardown(() => server.stop());
  const verified = `sslmode=verify-full&sslrootcert=${root}`;
  for (const binding of ['prefer', 'disable']) {
    t.equal(await connects(server, `${verified}&channel_binding=${binding}`), 'encrypted', binding);
  }
  t.equal(await connects(server, 'channel_binding=prefer'), 'plain');
  const { enableChannelBinding } = clientConfig({
    url: `${server.superuserUrl()}?${verified}&channel_binding=prefer`,
  });
  t.equal(enableChannelBinding, true);
});
