/** A store and its probe while DNS fails, on a server whose certificate is verified. */
import { copyFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { systemClock } from '#runtime/time/clock.js';
import { CurrentServer } from '#storage/postgres/connection/current-server.js';
import { ANSWER_AGE_MAX_MS, type LookupAll } from '#storage/postgres/connection/host-resolver.js';
import { PostgresProbe } from '#storage/postgres/connection/probe.js';
import { keepAlive } from '../fixtures/keep-alive.js';
import { rejectsWith } from '../fixtures/match.js';
import { patientClock } from '../fixtures/patience.js';
import { startCluster } from '../fixtures/postgres/database.js';
import { makeDataFolder } from '../fixtures/postgres/folders.js';
import { writeServerCertificate } from '../fixtures/postgres/server-certificate.js';
import { codeOf, openStore, until } from '../fixtures/postgres/stores.js';

const DATABASE_HOST = 'database.test';
const ADDRESS = '127.0.0.1';
/** Loopback too, but the server does not listen there. */
const NEW_ADDRESS = '::1';

async function open(t: Test) {
  keepAlive(t);
  const dataDir = makeDataFolder();
  const root = join(t.testdir(), 'root.crt');
  copyFileSync(writeServerCertificate(dataDir, DATABASE_HOST), root);
  const cluster = await startCluster({ dataDir, settings: ['ssl = on'] });
  t.teardown(() => cluster.stop());
  const plain = (await cluster.database()).url.replace(ADDRESS, DATABASE_HOST);
  const url = `${plain}?sslmode=verify-full&sslrootcert=${encodeURIComponent(root)}`;
  /** `answer` is an address or an error code, or a promise that delays it. */
  const dns = { answer: ADDRESS as string | Promise<string>, lookups: 0, skippedMs: 0 };
  const lookup: LookupAll = async (_host, _options, done) => {
    dns.lookups += 1;
    const answer = await dns.answer;
    const family = isIP(answer);
    if (family === 0) done(Object.assign(new Error(answer), { code: answer }), []);
    else done(null, [{ address: answer, family }]);
  };
  const monotonicMs = () => systemClock.monotonicMs() + dns.skippedMs;
  const clock = { ...patientClock(), monotonicMs };
  const shared = { clock, lookup, timeoutFactor: 10, currentServer: new CurrentServer().memory };
  const probe = new PostgresProbe({ url, replica: 'one', keptForMs: 0, ...shared });
  /** Reads and writes on new connections. */
  const useNewStore = () =>
    codeOf(async () => {
      const store = openStore(t, url, shared);
      await Promise.all([store.position(), store.count([{ key: 'k', delta: 1, ttlMs: null }])]);
    });
  return { server: cluster.server, root, dns, probe, useNewStore };
}

t.test('new connections use the last known address for a bounded time', async (t) => {
  const { dns, probe, useNewStore } = await open(t);
  dns.answer = 'EAI_AGAIN';
  await rejectsWith(t, probe.ping(), { message: /EAI_AGAIN/ });
  dns.answer = ADDRESS;
  await probe.ping();
  t.equal(probe.dnsError, undefined);
  for (const code of ['EAI_AGAIN', 'ENOTFOUND']) {
    dns.answer = code;
    await probe.ping();
    t.equal(probe.dnsError, `The DNS lookup of the database host failed (${code}).`);
    t.equal(await useNewStore(), undefined, code);
  }
  dns.skippedMs += ANSWER_AGE_MAX_MS / 2;
  await probe.ping();
  dns.skippedMs += ANSWER_AGE_MAX_MS / 2;
  await rejectsWith(t, probe.ping(), { code: 'store_unavailable', message: /ENOTFOUND/ });
  t.equal(await useNewStore(), 'store_unavailable', 'using an answer does not renew it');
  dns.answer = ADDRESS;
  await probe.ping();
  t.equal(probe.dnsError, undefined);
});

t.test('a new address replaces the known one, even if it comes late or fails', async (t) => {
  const { dns, probe, useNewStore } = await open(t);
  await probe.ping();
  const { promise, resolve: answer } = Promise.withResolvers<string>();
  dns.answer = promise;
  dns.lookups = 0;
  await probe.ping();
  await probe.ping();
  t.match(probe.dnsError, /no answer within/);
  t.equal(dns.lookups, 1, 'lookups do not pile up');
  t.equal(await useNewStore(), undefined);

  answer(NEW_ADDRESS);
  await until('the answer arrives', () => probe.dnsError === undefined);
  for (const next of ['EAI_AGAIN', NEW_ADDRESS]) {
    dns.answer = next;
    await rejectsWith(t, probe.ping(), { message: /at \[::1\]/ });
    t.equal(await useNewStore(), 'store_unavailable', next);
  }
});

t.test('the last known address needs a trusted certificate for the host name', async (t) => {
  const { server, root, dns, probe, useNewStore } = await open(t);
  await probe.ping();
  dns.answer = 'EAI_AGAIN';
  for (const [host, isTrusted, message] of [
    [DATABASE_HOST, false, /not trusted/],
    [ADDRESS, true, /ERR_TLS_CERT_ALTNAME_INVALID/],
  ] as const) {
    const certificate = writeServerCertificate(server.dataDir, host);
    if (isTrusted) copyFileSync(certificate, root);
    await server.restart();
    await rejectsWith(t, probe.ping(), { message });
    t.equal(await useNewStore(), 'store_unavailable');
  }
});
