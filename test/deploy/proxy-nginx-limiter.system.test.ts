/**
 * Failed attempts through the bundled nginx configuration. This depends on real time: if the shared
 * counter takes over 300 ms, each replica counts separately.
 */
import t from 'tap';
import { hasNginx, startNginx, visit } from '../fixtures/http/nginx.js';
import { MockUpstream } from '../fixtures/http/proxy-upstreams.js';
import { requireInstalled } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';
import { startHaloCluster } from '../fixtures/programs/halo-cluster.js';

t.test('an address gets ten failed attempts in total, and no other is blocked', async (t) => {
  if (!requireInstalled(t, 'nginx', hasNginx())) return;
  const halo = await startHaloCluster(2, {}, ['--trusted-proxies', '127.0.0.1/32']);
  t.teardown(() => halo.stop());
  const application = await MockUpstream.start();
  t.teardown(() => application.stop());
  const replicas = halo.servers.map(({ url }) => Number(new URL(url).port));
  const nginx = await startNginx({ replicas, application: application.port });
  t.teardown(() => nginx.stop());
  const { credential } = await halo.servers[0]!.enroll();
  const attempt = (from: string) => visit(nginx, '/', { bearer: 'a-guess', from });
  for (let count = 0; count < 10; count += 1) t.equal((await attempt('127.0.0.8')).status, 401);
  const blocked = await attempt('127.0.0.8');
  matches(t, blocked, { status: 429, json: { status: 429, retryable: true } });
  const seconds = Number(blocked.headers['retry-after']);
  t.ok(seconds >= 1 && seconds <= 60, `retry after ${seconds} s`);
  t.equal((await attempt('127.0.0.9')).status, 401);
  const valid = await visit(nginx, '/', { bearer: credential, from: '127.0.0.8' });
  t.equal(valid.status, 200, 'a valid credential passes from a blocked address');
});
