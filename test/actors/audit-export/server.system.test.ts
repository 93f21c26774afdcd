/** Replicas on one PostgreSQL that forward their chain: leaders die, receivers misbehave. */
import { createHmac } from 'node:crypto';
import t from 'tap';
import { matches } from '../../fixtures/match.js';
import { WebhookReceiver } from '../../fixtures/mocks/webhook-receiver.js';
import type { Replicas } from '../../fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { epochOf } from '../../fixtures/programs/server-status.js';
import { act } from './fixtures/chained-acts.js';
import {
  allDelivered,
  cursorSaved,
  open,
  openSite,
  SECRET,
  sinksOf,
} from './fixtures/forwarding-site.js';

const FAILOVER = { batchMax: 5, leaseTtl: '5s' };

/** Waits until exactly one running replica reports the sink's lease in its cached status. */
async function leaderOf(site: Replicas): Promise<HaloServer> {
  let leaders: HaloServer[] = [];
  const isKnown = async (): Promise<boolean> => {
    leaders = [];
    for (const server of site.servers.filter(({ exited }) => !exited)) {
      const { json } = await server.admin('GET', '/v1/status');
      const leases = json.leases as { lease: string; isLeader: boolean }[];
      if (leases.some((one) => one.lease === 'audit-export-siem' && one.isLeader))
        leaders.push(server);
    }
    return leaders.length === 1;
  };
  await eventually(isKnown, 30_000, 'a leader');
  return leaders[0]!;
}

/** NaN while the replica's actor thread is too slow to report. */
async function metric(server: HaloServer, name: string, sink: string): Promise<number> {
  const text = await (await fetch(`${server.metricsUrl}/metrics`)).text();
  return Number(new RegExp(`halo_audit_sink_${name}\\{sink="${sink}"\\} (\\d+)`).exec(text)?.[1]);
}

t.test('the other replica takes over when a sink’s leader is killed', async (t) => {
  const site = await openSite(t, FAILOVER);
  const { servers, receiver } = site;
  receiver.delayMs = 50;
  const [a, b] = servers as [HaloServer, HaloServer];
  await act(a, 30);
  await eventually(() => receiver.kept.length > 10, 30_000, 'the first deliveries');
  const leader = await leaderOf(site);
  const other = leader === a ? b : a;
  await leader.stop('SIGKILL');
  await act(other, 30, 100);
  await allDelivered(t, site, receiver);
  t.ok((await leaderOf(site)) === other, 'the takeover');
  const [status] = await sinksOf(other);
  matches(t, status, { name: 'siem', lastError: null });
  t.ok(status?.leader?.startsWith('rep_'));
  const repeats = receiver.records.length - receiver.kept.length;
  t.ok(repeats <= 10, `${repeats} duplicates`);
});

t.test('a leader paused past its lease moves no cursor when it resumes', async (t) => {
  const site = await openSite(t, FAILOVER);
  const { servers, receiver, database } = site;
  const [a, b] = servers as [HaloServer, HaloServer];
  await act(a, 5);
  await allDelivered(t, site, receiver);
  await cursorSaved(a);
  const cursor = async (): Promise<number> => {
    const [row] = await database.sql("SELECT body FROM halo_documents WHERE kind = 'audit-sink'");
    return (JSON.parse(String(row?.body)) as { seq: number }).seq;
  };
  // Pause the leader during a delivery that completes long after it has lost the lease.
  receiver.holds = true;
  await act(a, 5, 50);
  await eventually(() => receiver.inFlight === 1, 20_000, 'a delivery in flight');
  const before = await cursor();
  const leader = await leaderOf(site);
  const other = leader === a ? b : a;
  leader.signal('SIGSTOP');
  receiver.holds = false;
  await act(other, 20, 100);
  await eventually(async () => (await cursor()) > before + 20, 30_000, 'the new leader advances');
  const reached = await cursor();
  leader.signal('SIGCONT');
  receiver.releaseHeld();
  for (let attempt = 0; attempt < 20; attempt += 1) {
    t.ok((await cursor()) >= reached, 'the cursor never goes back');
    await act(other, 1, 200 + attempt);
  }
  await allDelivered(t, site, receiver);
  const isReady = async () => (await leader.call('GET', '/readyz')).status === 200;
  await eventually(isReady, 20_000, 'the resumed replica is ready');
  const repeats = receiver.records.length - receiver.kept.length;
  t.ok(repeats <= 10, `${repeats} duplicates`);
});

t.test('a graceful stop between deliveries causes no duplicates', async (t) => {
  const site = await openSite(t);
  const { servers, receiver } = site;
  await act(servers[0] as HaloServer, 20);
  for (const server of servers) {
    // The stop of one replica is itself an event, which the other one delivers.
    await allDelivered(t, site, receiver);
    await cursorSaved(server);
    t.equal(await server.stop('SIGTERM'), 0);
  }
  const last = await site.add();
  await act(last, 5, 50);
  await allDelivered(t, site, receiver);
  t.equal(receiver.records.length, receiver.kept.length);
});

t.test('a delivery that hangs times out, is reported and is repeated', async (t) => {
  const site = await openSite(t, { responseMode: 'swallow' });
  const { servers, receiver } = site;
  const [a, b] = servers as [HaloServer, HaloServer];
  await act(a, 1);
  for (const server of servers) {
    // Readiness is cached, and no delivery hangs between two attempts.
    const isReady = async (): Promise<boolean> =>
      (await server.call('GET', '/readyz')).status === 200 && receiver.inFlight === 1;
    await eventually(isReady, 30_000, 'readiness while a delivery hangs');
  }
  t.equal(receiver.accepted.length, 0);
  const failed = async (): Promise<boolean> => (await sinksOf(b))[0]?.lastError != null;
  await eventually(failed, 30_000, 'the error on every replica');
  matches(t, (await sinksOf(a))[0], { cursor: -1, lastError: { code: /timeout/ } });
  receiver.responseMode = 200;
  await allDelivered(t, site, receiver);
});

t.test('a failing sink delays no other, and catches up when it recovers', async (t) => {
  const bad = await WebhookReceiver.start();
  const good = await WebhookReceiver.start();
  t.teardown(() => Promise.all([bad.close(), good.close()]));
  bad.responseMode = 500;
  const site = await open(t, [
    { name: 'bad', url: bad.url },
    { name: 'good', url: good.url },
  ]);
  const [a, b] = site.servers as [HaloServer, HaloServer];
  await act(a, 30);
  await allDelivered(t, site, good);
  // An attempt is stored and counted only after the receiver has responded to it.
  const isRetried = async () => ((await sinksOf(b))[0]?.lastError?.attempts ?? 0) > 1;
  await eventually(isRetried, 30_000, 'a second failed attempt');
  t.equal(bad.accepted.length, 0);
  matches(t, await sinksOf(b), [
    { name: 'bad', cursor: -1 },
    { name: 'good', lastError: null },
  ]);
  const ofBoth = (name: string, sink: string): Promise<[number, number]> =>
    Promise.all([metric(a, name, sink), metric(b, name, sink)]);
  const isLagging = async () => Math.min(...(await ofBoth('lag_records', 'bad'))) > 30;
  await eventually(isLagging, 30_000, 'the lag metric of both replicas');
  const hasErrors = async () => Math.max(...(await ofBoth('errors_total', 'bad'))) > 1;
  await eventually(hasErrors, 30_000, 'the error metric');
  let delivered: number[] = [];
  const isCounted = async (): Promise<boolean> => {
    delivered = await ofBoth('delivered_total', 'good');
    return delivered.reduce((sum, one) => sum + one) === good.records.length;
  };
  await eventually(isCounted, 30_000, 'a count of every delivered record');
  t.ok(delivered.includes(0), 'one replica forwards');
  bad.responseMode = 204;
  await allDelivered(t, site, bad);
});

t.test('deliveries are signed JSON lines with headers that identify the batch', async (t) => {
  const site = await openSite(t, { replicas: 1 });
  const { servers, receiver } = site;
  await act(servers[0] as HaloServer, 3);
  await allDelivered(t, site, receiver);
  const epoch = await epochOf(servers[0] as HaloServer);
  for (const { headers, body } of receiver.accepted) {
    matches(t, headers, { 'content-type': 'application/x-ndjson' });
    const lines = body.split('\n').slice(0, -1);
    const [first, last] = [lines[0], lines.at(-1)].map((line) => JSON.parse(line ?? '').seq);
    t.equal(headers['x-halo-event-id'], `audit-siem-${epoch}-${first}-${last}`);
    const signed = `${String(headers['x-halo-timestamp'])}.${body}`;
    const signature = createHmac('sha256', SECRET).update(signed).digest('hex');
    t.equal(headers['x-halo-signature'], `v1=${signature}`);
  }
});
