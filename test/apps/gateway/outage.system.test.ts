/** What the gateway does while no server responds. */
import t, { type Test } from 'tap';
import { fastClock } from '../../fixtures/fast-clock.js';
import { streamOf } from '../../fixtures/gateway/client.js';
import { COST } from '../../fixtures/gateway/replies.js';
import { GatewaySite, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { eventually } from '../../fixtures/programs/halo-server.js';

const site = await GatewaySite.start(t);
const UNAVAILABLE = '503 control_plane_unavailable';
const BOTH = { credentials: '15m', budgets: 'allow' };

/** A gateway behind a proxy. `cutOff` blocks the proxy and waits until the outage is detected. */
async function behindProxy(t: Test, config: object = {}) {
  const [proxy, url] = await site.proxy(t);
  const clock = fastClock(1);
  const gateway = await site.gateway(t, { config, clock, serverUrls: [url], isPatient: true });
  const { outage } = gateway.inner.admission;
  t.teardown(() => proxy.heal());
  const cutOff = async (): Promise<void> => {
    proxy.refuse();
    await gateway.call('halo_device_any');
    await eventually(() => !outage.isUp, WITHIN_MS);
  };
  return { gateway, proxy, clock, cutOff, outage };
}

t.test('without a first kill list the gateway is alive but not ready', async (t) => {
  const [proxy, url] = await site.proxy(t);
  proxy.refuse();
  const gateway = await site.gateway(t, { serverUrls: [url], isUnready: true, isPatient: true });
  const probe = async (path: string) => (await gateway.call('', { method: 'GET', path })).status;
  const { credential } = await site.device();
  t.strictSame([await probe('/healthz'), await probe('/readyz')], [200, 503]);
  t.equal((await gateway.call(credential)).outcome, '503 not_ready');
  proxy.heal();
  await gateway.inner.ready();
  t.strictSame([await probe('/readyz'), (await gateway.call(credential)).status], [200, 200]);
});

t.test('by default new calls get 503, while running ones finish and count later', async (t) => {
  const { gateway, proxy, cutOff, outage } = await behindProxy(t);
  const { user, credential } = await site.device();
  const [running, upstream] = await gateway.begin(credential, streamOf('chat'));
  await cutOff();
  upstream.finish(1);
  t.equal((await running.ended).outcome, '200');
  let authentications = 0;
  proxy.heal();
  proxy.watch((chunk) => {
    if (chunk.includes('/api/v1/auth/')) authentications += 1;
    return 'cut';
  });
  const { outcome, headers } = await gateway.call(credential);
  t.strictSame(
    [outcome, headers['retry-after'], headers['x-should-retry']],
    [UNAVAILABLE, '1', 'true'],
  );
  t.equal(authentications, 0, 'only the probe goes to the server');
  t.equal((await gateway.call('', { method: 'GET', path: '/readyz' })).status, 200);
  proxy.heal();
  await eventually(() => outage.isUp, WITHIN_MS);
  t.equal((await gateway.call(credential)).outcome, '200');
  await gateway.settled();
  t.strictSame(await site.spent(user), { used: 2 * COST, held: 0 });
});

t.test('with both options, recent credentials pass and are charged later', async (t) => {
  const { gateway, proxy, clock, cutOff } = await behindProxy(t, { onOutage: BOTH });
  const [known, unknown, revoked, killed] = await Promise.all(
    [1, 2, 3, 4].map(() => site.device()),
  );
  for (const device of [known, revoked, killed]) await gateway.call(device!.credential);
  await site.server.admin('POST', `/api/v1/devices/${revoked!.id}/revoke`, { reason: 'lost' });
  await gateway.call(revoked!.credential);
  await site.kill(t, 'user', killed!.user);
  await site.setLimit(known!.user, 0);
  await cutOff();
  const outcomes = [known, unknown, revoked, killed].map(
    async (device) => (await gateway.call(device!.credential)).outcome,
  );
  t.strictSame(await Promise.all(outcomes), ['200', UNAVAILABLE, UNAVAILABLE, '403 killed']);
  clock.advance(15 * 60_000);
  t.equal((await gateway.call(known!.credential)).outcome, UNAVAILABLE);
  proxy.heal();
  await gateway.settled();
  t.strictSame(await site.spent(known!.user), { used: 2 * COST, held: 0 });
});

t.test('an expired token does not pass during an outage', async (t) => {
  const config = { onOutage: { credentials: '1h' }, budgets: [] };
  const { gateway, clock, cutOff } = await behindProxy(t, config);
  const token = await site.agentToken('planner');
  await gateway.call(token);
  await cutOff();
  t.equal((await gateway.call(token)).outcome, '200');
  clock.advance(16 * 60_000);
  t.equal((await gateway.call(token)).outcome, UNAVAILABLE);
});

t.test('budgets need their own option, and decisions always fail closed', async (t) => {
  const { credential } = await site.device();
  for (const [config, check] of [
    [{ onOutage: { credentials: '15m' } }, 'budgets'],
    [{ onOutage: BOTH, decide: true }, 'authorization'],
  ] as const) {
    const { gateway, cutOff } = await behindProxy(t, config);
    await gateway.call(credential);
    await cutOff();
    const reply = await gateway.call(credential);
    t.strictSame(
      [reply.outcome, reply.json.error.message],
      [
        UNAVAILABLE,
        `Halos is unavailable for ${check}. (request ${reply.headers['x-halo-request-id']})`,
      ],
    );
  }
});

t.test('a gateway with several server URLs uses one that responds', async (t) => {
  const [proxy, url] = await site.proxy(t);
  const gateway = await site.gateway(t, { serverUrls: [url, site.server.url], isPatient: true });
  const { credential } = await site.device();
  t.equal((await gateway.call(credential)).outcome, '200');
  proxy.refuse();
  t.equal((await gateway.call(credential)).outcome, '200');
});
