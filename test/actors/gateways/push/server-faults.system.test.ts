/** Gateway connections to replicas with a slow or lost database connection. */
import t from 'tap';
import { SILENT_MAX_MS } from '#actors/gateways/push/push-server.js';
import { StreamClient } from '#test/fixtures/http/stream-client.js';
import { startReplicas } from '#test/fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '#test/fixtures/programs/halo-server.js';
import { Follower, kill, newGateway, proxyOf } from '#test/fixtures/programs/push-cluster.js';

t.test('one replica has high latency to the database', async (t) => {
  const cluster = await startReplicas(1);
  t.teardown(() => cluster.stop());
  const proxy = await proxyOf(cluster);
  t.teardown(() => proxy.stop());
  const [near] = cluster.servers as [HaloServer];
  const far = await cluster.add([], proxy.urlOf(cluster.database.url));
  const { token } = await newGateway(near);

  t.test('gateways that move between both never see a version go back', async (t) => {
    proxy.delay(150);
    let index = 0;
    const followers = Array.from({ length: 10 }, () => {
      return new Follower(token, () => [near, far][index % 2]!);
    });
    t.teardown(() => {
      for (const follower of followers) follower.stop();
    });
    await eventually(() => followers.every(({ list }) => list.version >= 0), 30_000);
    let version = 0;
    for (; index < 12; index += 1) {
      version = await kill(near, `moving-${index}`);
      for (const follower of followers) follower.move();
      await eventually(
        () => followers.filter(({ list }) => list.version === version).length > 4,
        30_000,
      );
    }
    await eventually(() => followers.every(({ list }) => list.version === version), 30_000);
    t.strictSame(
      followers.flatMap(({ list }) => list.faults),
      [],
    );
    proxy.heal();
  });

  t.test(
    'a replica without its database closes connections with 1013 within seconds',
    async (t) => {
      // The network has only just recovered, and the replica returns 503 until it reconnects.
      let opened: StreamClient | undefined;
      await eventually(async () => {
        opened = await StreamClient.open(far.url, { token }).catch(() => undefined);
        return opened !== undefined;
      }, 10_000);
      const client = opened!;
      const other = await StreamClient.open(near.url, { token });
      t.teardown(() => other.destroy());
      // The silence begins with the last confirmation of the list, which follows this moment.
      const beforeMs = Date.now();
      const version = await kill(near, 'last');
      await eventually(() => client.list.version === version, 20_000);
      proxy.refuse();
      const tookMs = await eventually(() => client.closed !== undefined, 3 * SILENT_MAX_MS);
      t.equal(client.closed?.code, 1013);
      t.ok(Date.now() - beforeMs > 0.8 * SILENT_MAX_MS, 'not before the limit');
      t.ok(tookMs < 1.8 * SILENT_MAX_MS, `after ${tookMs} ms`);
      t.equal(other.closed, undefined);
      await t.rejects(StreamClient.open(far.url, { token }), /503/);
      proxy.heal();
      const again = await eventually(async () => {
        const opened = await StreamClient.open(far.url, { token }).catch(() => undefined);
        opened?.destroy();
        return opened !== undefined;
      }, 10_000);
      t.ok(again < 10_000, 'it accepts connections again');
    },
  );
});
