/** Changes from other replicas arrive through a self-checking LISTEN connection, or by polling. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { StreamClient } from '#test/fixtures/http/stream-client.js';
import { startHaloCluster } from '#test/fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '#test/fixtures/programs/halo-server.js';
import { kill, newGateway, proxyOf } from '#test/fixtures/programs/push-cluster.js';
import { quickEnough } from '#test/fixtures/quick-enough.js';

/** How often the listener notifies itself, and how long it waits for the echo. */
const BEAT_PERIOD_MS = 3_000;
const ECHO_MAX_MS = 4_000;
/** Twice the time allowed to detect a dead listener and reconnect. */
const REPLACED_WITHIN_MS = 2 * (BEAT_PERIOD_MS + ECHO_MAX_MS + 1_000);

async function pushOf(server: HaloServer): Promise<string> {
  return (await server.admin('GET', '/v1/status')).json.push;
}

t.test('a silent listener is replaced while polling delivers changes', async (t) => {
  const cluster = await startHaloCluster(1);
  t.teardown(() => cluster.stop());
  const proxy = await proxyOf(cluster);
  t.teardown(() => proxy.stop());
  const directFile = join(cluster.installation.directory, 'direct.url');
  writeFileSync(directFile, proxy.urlOf(cluster.database.url));
  const listeners = new Set<unknown>();
  let silent: unknown;
  proxy.watch((chunk, link) => {
    if (chunk.includes('LISTEN halo_hint')) listeners.add(link);
    return link === silent ? 'drop' : 'pass';
  });
  proxy.watchResponses((_chunk, link) => (link === silent ? 'drop' : 'pass'));
  const [near] = cluster.servers as [HaloServer];
  const server = await cluster.add(['--database-direct-url-file', directFile]);
  const { token } = await newGateway(near);
  const client = await StreamClient.open(server.url, { token });
  t.teardown(() => client.destroy());
  await eventually(async () => (await pushOf(server)) === 'listen', 20_000);
  t.equal(listeners.size, 1);
  [silent] = listeners;
  const startMs = Date.now();
  let slowestMs = 0;
  let replacedMs = 0;
  for (let round = 0; replacedMs === 0 || (await pushOf(server)) !== 'listen'; round += 1) {
    const version = await kill(near, `poll-${round}`);
    const ms = await eventually(() => client.list.version >= version, 20_000);
    slowestMs = Math.max(slowestMs, ms);
    if (listeners.size > 1 && replacedMs === 0) replacedMs = Date.now() - startMs;
    if (Date.now() - startMs > 2 * REPLACED_WITHIN_MS) break;
  }
  t.ok(replacedMs > 0 && replacedMs < REPLACED_WITHIN_MS, `replaced after ${replacedMs} ms`);
  // Without polling, the first kill would wait until the dead listener is detected.
  t.ok(slowestMs < BEAT_PERIOD_MS, `meanwhile a kill took at most ${slowestMs} ms`);
  t.strictSame(client.list.faults, []);
});

t.test('without a direct database connection, a replica polls and reports it', async (t) => {
  const cluster = await startHaloCluster(1);
  t.teardown(() => cluster.stop());
  const [near] = cluster.servers as [HaloServer];
  const server = await cluster.add(['--database-pooled']);
  const { token } = await newGateway(near);
  const client = await StreamClient.open(server.url, { token });
  t.teardown(() => client.destroy());
  await eventually(() => client.frames.length > 0, 20_000);
  let kills = 0;
  for (let round = 0; round < 5; round += 1) {
    // Each kill follows a poll: the next one is a whole period away.
    await quickEnough(t, 600, 'delivered by the poll', async () => {
      kills += 1;
      const version = await kill(near, `poll-${kills}`);
      return eventually(() => client.list.version >= version, 20_000);
    });
  }
  t.equal(await pushOf(server), 'poll');
});
