/** The shipped configuration on a real HAProxy, in front of two HTTP servers. */
import t from 'tap';
import { call, rawRequest } from '../fixtures/http/http-client.js';
import { ADMIN_TOKEN, DEVICE_ID, GATEWAY_TOKEN, startFront } from '../fixtures/http/http-front.js';
import { StreamClient } from '../fixtures/http/stream-client.js';
import { reportMissing } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';
import { eventually } from '../fixtures/programs/halo-server.js';
import { hasHaproxy, startHaproxy } from './fixtures/haproxy.js';

if (!hasHaproxy()) {
  reportMissing(t, 'HAProxy');
} else {
  t.test('only ready replicas get requests, whatever a client sends', async (t) => {
    const options = { trustedProxies: ['127.0.0.1'] };
    const one = await startFront({ options });
    const two = await startFront({ options, readiness: 'untold' });
    const proxy = await startHaproxy([one.port, two.port]);
    t.teardown(async () => {
      await proxy.stop();
      one.close();
      two.close();
    });
    const getDevice = (headers = {}) =>
      call(proxy.url, 'GET', `/api/v1/devices/${DEVICE_ID}`, { bearer: ADMIN_TOKEN, headers });
    const callCount = () => [one, two].map(({ actor }) => actor.calls.length);
    // Both count as up until the first health checks.
    await eventually(() => proxy.errors().includes('halos/two is DOWN'), 30_000, 'a failed check');
    const before = callCount();
    for (let count = 0; count < 10; count += 1) t.equal((await getDevice()).status, 200);
    t.strictSame(callCount(), [(before[0] ?? 0) + 10, before[1]]);

    t.equal((await getDevice({ a_b: 'c', 'x.y': 'z' })).status, 200, 'odd names are left out');
    const many = (count: number) =>
      Object.fromEntries(Array.from({ length: count }, (_, index) => [`x-${index}`, 'a']));
    t.equal((await getDevice(many(80))).status, 200);
    t.equal((await getDevice(many(120))).status, 400, 'rejected instead of hanging');
    const old = await rawRequest(proxy.port, 'GET /healthz HTTP/1.0\r\n\r\n');
    t.match(old.text, /^HTTP\/1\.1 400 /, 'Halos cannot parse HTTP/1.0');
    const forged = { 'x-forwarded-for': '10.9.9.9', forwarded: 'for=10.9.9.9' };
    await getDevice(forged);
    matches(t, one.log.lines.at(-1), { client: '127.0.0.1' });

    const stream = await StreamClient.open(proxy.url, { token: GATEWAY_TOKEN });
    t.teardown(() => stream.destroy());
  });
}
