/** Database connections that a middlebox has dropped without closing them. */
import t from 'tap';
import { startHaloCluster } from '../../fixtures/programs/halo-cluster.js';
import { eventually, type HaloServer } from '../../fixtures/programs/halo-server.js';
import { proxyOf } from '../../fixtures/programs/push-cluster.js';

/** A write on such a connection waits for up to 9 s (docs/reference/limits.md). */
const NOTICED_WITHIN_MS = 10_000;

t.test('half-open connections are noticed and replaced within ten seconds', async (t) => {
  const halo = await startHaloCluster(0);
  t.teardown(() => halo.stop());
  const proxy = await proxyOf(halo);
  t.teardown(() => proxy.stop());
  const server: HaloServer = await halo.add([], proxy.urlOf(halo.database.url));
  const { credential } = await server.enroll();
  const tokens = await Promise.all(
    [1, 2, 3].map((user) =>
      server.admin('POST', '/api/v1/enrollment-tokens', { user: `u${user}` }),
    ),
  );
  const known = proxy.connections;
  proxy.loseConnections();
  const startMs = performance.now();
  const codes = new Set<string>();
  await eventually(
    async () => {
      const code = await server.authenticate(credential);
      codes.add(code);
      return code === 'in';
    },
    NOTICED_WITHIN_MS,
    'authentication',
  );
  const readMs = Math.round(performance.now() - startMs);
  t.ok(codes.has('store_unavailable'), [...codes].join(', '));
  codes.delete('store_unavailable');
  t.strictSame([...codes], ['in']);
  await eventually(
    async () => {
      const form = { name: 'laptop', platform: 'linux' };
      const body = { ...form, token: tokens.shift()?.json.token };
      const { status } = await server.call('POST', '/api/v1/enroll', { body });
      t.ok([201, 503].includes(status), `enrollment returned ${status}`);
      return status === 201;
    },
    NOTICED_WITHIN_MS,
    'an enrollment',
  );
  await eventually(async () => (await server.call('GET', '/readyz')).status === 200, 20_000);
  const tookMs = Math.round(performance.now() - startMs);
  t.ok(tookMs < NOTICED_WITHIN_MS, `${known} connections were replaced in ${tookMs} ms`);
  t.comment(`reads after ${readMs} ms`);
});
