/** Gateway connections to two real replicas on one database. */
import t from 'tap';
import { seededRandom } from '#runtime/random.js';
import { StreamClient } from '#test/fixtures/http/stream-client.js';
import { startReplicas } from '#test/fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '#test/fixtures/programs/halo-server.js';
import { Follower, kill, lift, listed, newGateway } from '#test/fixtures/programs/push-cluster.js';
import { killBriefly } from '../fixtures/brief-kill.js';
import { restartUnderConnections } from '../fixtures/rolling-restart.js';

const SEED = Number(process.env['SEED'] ?? 11);

t.test('two replicas send every gateway the same list', async (t) => {
  const cluster = await startReplicas(2);
  t.teardown(() => cluster.stop());
  const [a, b] = cluster.servers as [HaloServer, HaloServer];
  const gateway = await newGateway(a);

  t.test('a kill on one replica reaches the connections of both', async (t) => {
    const clients = await Promise.all(
      [a, a, b, b].map((server) => StreamClient.open(server.url, { token: gateway.token })),
    );
    t.teardown(() => {
      for (const client of clients) client.destroy();
    });
    await eventually(() => clients.every(({ list }) => list.version >= 0), 20_000);
    const version = await kill(a, 'everywhere');
    await eventually(() => clients.every(({ list }) => list.version === version), 20_000);
    for (const { list } of clients) t.strictSame(list.faults, []);
  });

  t.test('an expiry is pushed automatically, as one version on all replicas', async (t) => {
    const client = await StreamClient.open(b.url, { token: gateway.token });
    t.teardown(() => client.destroy());
    const version = await killBriefly(a, 'ends');
    await eventually(() => client.list.version === version + 1, 20_000);
    t.notOk(client.list.entries.has('agent/ends'));
    t.equal((await listed(a)).version, version + 1);
  });

  t.test('a removed gateway is disconnected from both with 4403', async (t) => {
    const removed = await newGateway(a);
    const { token } = removed;
    const clients = await Promise.all([a, b].map(({ url }) => StreamClient.open(url, { token })));
    const kept = await StreamClient.open(b.url, { token: gateway.token });
    t.teardown(() => kept.destroy());
    t.equal((await a.admin('DELETE', `/api/v1/gateways/${removed.id}`)).status, 200);
    await eventually(() => clients.every(({ closed }) => closed?.code === 4403), 20_000);
    t.equal(kept.closed, undefined);
    await t.rejects(StreamClient.open(b.url, { token }));
  });

  t.test('all gateways converge when kills and lifts race on both replicas', async (t) => {
    t.comment(`seed ${SEED}`);
    const random = seededRandom(SEED);
    const followers = [a, a, b, b].map((server) => new Follower(gateway.token, () => server));
    t.teardown(() => {
      for (const follower of followers) follower.stop();
    });
    for (let round = 0; round < 50; round += 1) {
      await Promise.all(
        Array.from({ length: 3 }, () => {
          const server = random.fraction() < 0.5 ? a : b;
          const id = `race-${Math.floor(random.fraction() * 4)}`;
          return random.fraction() < 0.6 ? kill(server, id) : lift(server, id);
        }),
      );
      if (round % 5 === 0) followers[round % 4]?.move();
    }
    const end = await listed(b);
    await eventually(() => followers.every(({ list }) => list.version === end.version), 20_000);
    for (const { list } of followers) {
      t.strictSame(list.names, end.names);
      t.strictSame(list.faults, []);
    }
  });

  // Runs last, because it replaces both replicas.
  t.test('a rolling restart under 100 connections loses no kill', (t) =>
    restartUnderConnections(t, cluster, 100),
  );
});
