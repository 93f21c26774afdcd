/** The database work of each frequent request, and of a replica without any. */
import t from 'tap';
import { FrequentRequests, REQUEST_KINDS, writeServerFiles } from '#load/data/frequent-requests.js';
import { idleRates, workOfRequest } from '#load/harness/database-work.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { DistantDatabase } from '../../fixtures/postgres/distant-database.js';
import { allChained, startReplicas } from '../../fixtures/programs/halo-cluster.js';
import { ADMIN_TOKEN, newInstallation } from '../../fixtures/programs/halo-server.js';

const ROUND_TRIP_MS = 20;
const SAMPLES = 30;
const EXPECTED = {
  authentication: { roundTrips: 1, statements: 1 },
  decision: { roundTrips: 1, statements: 1 },
  hookCall: { roundTrips: 2, statements: 3 },
  hookCheck: { roundTrips: 2, statements: 2 },
  admission: { roundTrips: 2, statements: 4 },
  settlement: { roundTrips: 2, statements: 10 },
};

keepAlive(t);
const options = [...writeServerFiles(newInstallation().directory), '--actor-threads', '2'];
const cluster = await startReplicas(0, options);
const { hostname: host, port } = new URL(cluster.database.url);
const network = await DistantDatabase.start({ host, port: Number(port) }, 0);
t.teardown(() => cluster.stop().then(() => network.proxy.stop()));
const server = await cluster.add([], network.proxy.urlOf(cluster.database.url));
const requests = await FrequentRequests.enroll(server.url, ADMIN_TOKEN, 4);

t.test('each frequent request takes its known round trips and statements', async (t) => {
  network.roundTripMs = ROUND_TRIP_MS;
  for (const kind of REQUEST_KINDS) {
    const work = await workOfRequest(network, SAMPLES, () => requests.send(kind, server.url, 0));
    const { roundTrips, statements } = work;
    t.strictSame({ roundTrips, statements: statements.length }, EXPECTED[kind], kind, {
      statements,
    });
  }
});

t.test('an idle replica sends at most 15 statements a second', async (t) => {
  network.roundTripMs = 0;
  await allChained(cluster);
  const { total, byName } = await idleRates(network, 20_000);
  t.ok(total <= 15, `${total}`, { byName });
});

t.test('a kill on another replica applies to the next admission and hook call', async (t) => {
  const other = await cluster.add();
  network.roundTripMs = ROUND_TRIP_MS;
  for (const [turn, { id }] of requests.engineers.entries()) {
    const kind = turn % 2 === 0 ? 'admission' : 'hookCall';
    await requests.send(kind, server.url, turn);
    await other.admin('PUT', `/api/v1/kill-list/device/${id}`, { reason: 'a test' });
    await t.rejects(requests.send(kind, server.url, turn), /killed/, kind);
  }
});
