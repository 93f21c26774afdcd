/** A broken response fails only its statement. An uncaught error would crash the server. */
import t, { type Test } from 'tap';
import { EvidenceReader } from '#storage/postgres/audit/auditor-reader.js';
import { clientConfig } from '#storage/postgres/connection/client-config.js';
import { CurrentServer } from '#storage/postgres/connection/current-server.js';
import { DedicatedConnection } from '#storage/postgres/connection/dedicated-connection.js';
import { check } from '#storage/postgres/migration/migrate.js';
import { TcpProxy } from '../fixtures/http/tcp-proxy.js';
import { reportMissing } from '../fixtures/installed.js';
import { openDatabases } from '../fixtures/postgres/database.js';
import { hasPgbouncer, startPgbouncer } from '../fixtures/postgres/pgbouncer.js';
import { codeOf, openStore } from '../fixtures/postgres/stores.js';

const databases = await openDatabases();
t.teardown(() => databases.stop());
const database = await databases.database();

function message(type: string, body: string): Buffer {
  return Buffer.from(`${type}\0\0\0${String.fromCharCode(4 + body.length)}${body}`);
}

const READY = message('Z', 'I');
const BAD_MESSAGES = {
  'the end of the session': message('E', 'SFATAL\0C57P01\0Mterminating connection\0\0'),
  'a row that lacks its columns': message('D', '\0\x02'),
};

async function startProxy(t: Test): Promise<TcpProxy> {
  const proxy = await TcpProxy.start(databases.server);
  t.teardown(() => proxy.stop());
  return proxy;
}

for (const [what, bytes] of Object.entries(BAD_MESSAGES)) {
  t.test(`${what}, in the same packet as the handshake, fails that connection`, async (t) => {
    const proxy = await startProxy(t);
    proxy.watchResponses((chunk, { client }) => {
      if (!chunk.includes(READY)) return 'pass';
      client.end(Buffer.concat([chunk, bytes]));
      return 'drop';
    });
    const url = proxy.urlOf(database.url);
    const store = openStore(t, url);
    t.equal(await codeOf(() => store.kv.get(['k'])), 'store_unavailable', 'pool query');
    t.equal(await codeOf(() => check({ url })), 'store_unavailable', 'migration check');
    t.equal(await codeOf(() => EvidenceReader.open({ url })), 'store_unavailable', 'audit reader');
    proxy.heal();
    t.equal(await codeOf(() => store.kv.get(['k'])), undefined, 'the next query works');
  });
}

t.test('a pooler may lose its server at any byte of a response', async (t) => {
  if (!hasPgbouncer()) {
    reportMissing(t, 'pgbouncer');
    return;
  }
  const proxy = await startProxy(t);
  const pooler = await startPgbouncer(proxy, ['halo_serving'], 1);
  t.teardown(() => pooler.stop());
  const config = clientConfig({ url: pooler.urlOf(database.url) });
  let bytes = 0;
  for (let rows: unknown; rows === undefined; bytes += 1) {
    proxy.heal();
    const connection = new DedicatedConnection({
      config,
      pooled: true,
      current: new CurrentServer(),
    });
    const client = await connection.open();
    await client.query('SELECT 1');
    proxy.breakWithin({ afterBytes: () => bytes, towards: 'client', how: 'cut' });
    rows = (await client.query('SELECT 1 AS a, 2 AS b').catch(() => undefined))?.rows;
    connection.destroy();
    if (rows !== undefined) t.strictSame(rows, [{ a: 1, b: 2 }], 'only a complete response counts');
  }
  t.ok(bytes > 80, `${bytes} places`);
});
