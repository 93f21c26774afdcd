/** Notifications reach gateways on other replicas faster than polling would. */
import t from 'tap';
import { StreamClient } from '../../fixtures/http/stream-client.js';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { kill, newGateway } from '../../fixtures/programs/push-cluster.js';

const REMOVALS = 15;
/** Replicas poll every 200 ms, so without notifications most changes take longer than this. */
const MEDIAN_MAX_MS = 60;

const halo = await startHaloCluster(1, {}, ['--front-threads', '1']);
t.teardown(() => halo.stop());
// On this replica, only one of the threads has the LISTEN connection.
await halo.add(['--actor-threads', '2']);
const [one, two] = halo.servers as [HaloServer, HaloServer];
for (const server of [one, two]) {
  const isListening = async () => (await server.admin('GET', '/v1/status')).json.push === 'listen';
  await eventually(isListening, 20_000, 'LISTEN');
}

t.test('a kill reaches the connections of both replicas before the next poll', async (t) => {
  const { token } = await newGateway(one);
  const clients = await Promise.all(
    [one, one, two, two].map((server) => StreamClient.open(server.url, { token })),
  );
  t.teardown(() => {
    for (const client of clients) client.destroy();
  });
  const reached = (version: number) =>
    eventually(() => clients.every(({ list }) => list.version >= version), 20_000);
  await reached(0);
  const tookMs: number[] = [];
  for (let round = 0; round < 20; round += 1)
    tookMs.push(await reached(await kill(one, `fast-${round}`)));
  const median = tookMs.sort((a, b) => a - b)[10]!;
  t.ok(median < MEDIAN_MAX_MS, `a median of ${median} ms`);
});

t.test('a removal closes the connections on another replica before the next poll', async (t) => {
  for (const [here, there] of [
    [one, two],
    [two, one],
  ] as const) {
    const tookMs: number[] = [];
    for (let count = 0; count < REMOVALS; count += 1) {
      const { id, token } = await newGateway(here);
      const stream = await StreamClient.open(there.url, { token });
      await eventually(() => stream.frames.length > 0, 20_000);
      t.equal((await here.admin('DELETE', `/api/v1/gateways/${id}`)).status, 200);
      const startMs = performance.now();
      await stream.ended;
      tookMs.push(performance.now() - startMs);
      t.equal(stream.closed?.code, 4403);
    }
    const median = Math.round(tookMs.sort((a, b) => a - b)[REMOVALS >> 1] ?? 0);
    t.ok(median < MEDIAN_MAX_MS, `a median of ${median} ms`);
  }
  const status = await two.admin('GET', '/v1/status');
  const threadOf = (actor: string): string =>
    status.json.actors.find(({ name }: { name: string }) => name === actor).thread;
  t.equal(threadOf('gateways'), threadOf('kill-list'));
});
