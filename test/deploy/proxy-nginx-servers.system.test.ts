/** Real servers on PostgreSQL behind the shipped nginx configuration. */
import { Agent } from 'node:https';
import t, { type Test } from 'tap';
import { COMMIT_WAIT_MS } from '#runtime/streams/freshness.js';
import { hasNginx, type Nginx, startNginx, visit } from '../fixtures/http/nginx.js';
import { MockUpstream } from '../fixtures/http/proxy-upstreams.js';
import { reportMissing } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';
import { freePort } from '../fixtures/postgres/server.js';
import { type HaloCluster, startHaloCluster } from '../fixtures/programs/halo-cluster.js';
import { eventually, HaloServer, pause } from '../fixtures/programs/halo-server.js';

/** nginx connects from this address; its clients in these tests use others. */
const BEHIND_NGINX = ['--trusted-proxies', '127.0.0.1/32'];
/** The pause between a client's requests, which keeps the load low enough for a busy machine. */
const REQUEST_PAUSE_MS = 10;

interface Site {
  readonly halo: HaloCluster;
  readonly nginx: Nginx;
  readonly application: MockUpstream;
  readonly ports: readonly number[];
}

async function startSite(t: Test, replicas: number): Promise<Site> {
  const halo = await startHaloCluster(0, {}, BEHIND_NGINX);
  t.teardown(() => halo.stop());
  // Reserved ports, so that no other socket takes one while its replica restarts.
  const listeners = await Promise.all(Array.from({ length: replicas }, freePort));
  await Promise.all(listeners.map((port) => halo.add(['--listen', `127.0.0.1:${port}`])));
  const application = await MockUpstream.start();
  t.teardown(() => application.stop());
  const ports = halo.servers.map(({ url }) => Number(new URL(url).port));
  const nginx = await startNginx({ replicas: ports, application: application.port });
  t.teardown(() => nginx.stop());
  return { halo, nginx, application, ports };
}

/** Replaces one replica by a new process on the same port, as a rolling restart does. */
async function replace({ halo, ports }: Site, index: number): Promise<number | string | null> {
  const code = await halo.servers[index]!.stop('SIGTERM');
  halo.servers[index] = await HaloServer.start(halo.installation, halo.storage(), [
    ...BEHIND_NGINX,
    '--listen',
    `127.0.0.1:${ports[index]}`,
  ]);
  return code;
}

/** The log lines about the failed requests. */
function traces(failed: readonly string[], servers: readonly HaloServer[], nginx: Nginx): string {
  const ids = failed.map((text) => text.split(' ')[1] ?? '').filter((id) => id.length > 8);
  const lines = [nginx.errors(), ...servers.map(({ output }) => output)].join('\n').split('\n');
  return lines
    .filter((line) => ids.some((id) => line.includes(id)) || /prematurely|104:/.test(line))
    .slice(0, 40)
    .join('\n');
}

if (!hasNginx()) {
  reportMissing(t, 'nginx');
} else {
  t.test('two replicas allow and deny devices, and log the client and request ID', async (t) => {
    const { halo, nginx, application } = await startSite(t, 2);
    const [first, second] = halo.servers as [HaloServer, HaloServer];
    const device = await first.enroll('Ünï %');
    const lost = await first.enroll('bob');
    for (let index = 0; index < 6; index += 1) {
      const response = await visit(nginx, `/${'p'.repeat(6_000)}`, {
        method: 'POST',
        bearer: device.credential,
        from: '127.0.0.5',
        headers: { 'x-halo-user': 'root', 'x-forwarded-for': '192.0.2.1' },
        body: Buffer.alloc(200_000),
      });
      t.equal(response.status, 200);
    }
    t.strictSame(application.last('x-halo-device'), [device.id]);
    t.strictSame(application.last('x-halo-user'), ['%C3%BCn%C3%AF%20%25']);
    matches(t, application.requests.at(-1), { bodyBytes: 200_000 });
    matches(t, await visit(nginx, '/'), { status: 401, headers: { 'www-authenticate': 'Bearer' } });
    const unknown = device.credential.replace(/.$/, (last) => (last === 'a' ? 'b' : 'a'));
    t.equal((await visit(nginx, '/', { bearer: unknown })).status, 401);
    t.equal((await visit(nginx, '/', { bearer: 'x'.repeat(7_000) })).status, 401);
    t.equal((await visit(nginx, '/', { bearer: lost.credential })).status, 200);
    await second.admin('POST', `/api/v1/devices/${lost.id}/revoke`, { reason: 'lost' });
    for (let index = 0; index < 6; index += 1) {
      const rejected = await visit(nginx, '/', { bearer: lost.credential, from: '127.0.0.6' });
      t.equal(rejected.status, 403);
    }

    const response = await visit(nginx, '/', {
      from: '127.0.0.7',
      headers: { 'x-forwarded-for': '192.0.2.1', forwarded: 'for=192.0.2.2' },
    });
    const id = response.headers['x-request-id'] ?? '';
    t.match(id, /^[0-9a-f]{32}$/);
    const lines = (): string[] =>
      halo.servers
        .flatMap(({ output }) => output.split('\n').slice(0, -1))
        .filter((line) => line.includes(id));
    await eventually(() => lines().length > 0, 20_000, 'the log line');
    matches(t, JSON.parse(lines()[0] ?? ''), { client: '127.0.0.7', code: 'credential_missing' });
  });

  t.test('a device enrolls and rotates through nginx; admin routes are not exposed', async (t) => {
    const { halo, nginx } = await startSite(t, 1);
    const [server] = halo.servers as [HaloServer];
    const minted = await server.admin('POST', '/api/v1/enrollment-tokens', { user: 'ann' });
    const send = (path: string, bearer: string, body: unknown) =>
      visit(nginx, path, {
        method: 'POST',
        ...(bearer === '' ? {} : { bearer }),
        headers: { 'content-type': 'application/json', cookie: 'c'.repeat(7_000) },
        body: JSON.stringify(body),
      });
    const form = { token: minted.json.token, name: 'laptop', platform: 'linux' };
    const enrolled = await send('/api/v1/enroll', '', form);
    t.equal(enrolled.status, 201);
    t.notOk('uwebsockets' in enrolled.headers);
    const { device, credential } = enrolled.json;
    const rotated = await send(`/api/v1/devices/${device.id}/rotate`, credential, {});
    t.equal(rotated.status, 200);
    t.equal((await visit(nginx, '/', { bearer: rotated.json.credential })).status, 200);
    matches(t, await send('/api/v1/enroll', '', { ...form, name: 1 }), {
      status: 422,
      json: { code: 'validation_failed' },
    });
    t.equal((await send('/api/v1/enroll', '', { ...form, name: 'x'.repeat(70_000) })).status, 413);
    for (const path of ['/api/v1/enrollment-tokens', '/v1/status', '/metrics', '/readyz']) {
      t.equal((await send(path, credential.replace('halo_device', 'halo_admin'), {})).status, 401);
    }
  });

  t.test('clients get 503 during a storage outage, and are allowed afterward', async (t) => {
    const { halo, nginx } = await startSite(t, 1);
    const { credential } = await halo.servers[0]!.enroll();
    const status = async (): Promise<number> =>
      (await visit(nginx, '/', { bearer: credential })).status;
    t.equal(await status(), 200);
    await halo.cluster.server.kill();
    // Outlasts the read lease of the request above.
    await pause(COMMIT_WAIT_MS);
    const duringOutage = await visit(nginx, '/', { bearer: credential });
    matches(t, duringOutage, {
      status: 503,
      headers: { 'retry-after': '1' },
      json: { retryable: true },
    });
    await halo.cluster.server.restart();
    await eventually(async () => (await status()) === 200, 15_000, 'storage recovery');
  });

  t.test('a rolling restart of both replicas under load fails no request', async (t) => {
    const site = await startSite(t, 2);
    const { halo, nginx } = site;
    const { credential } = await halo.servers[0]!.enroll();
    const agent = new Agent({ keepAlive: true });
    t.teardown(() => agent.destroy());
    const ended: HaloServer[] = [];
    const failed: string[] = [];
    let allowedCount = 0;
    let isRunning = true;
    const poll = async (): Promise<void> => {
      while (isRunning) {
        const response = await visit(nginx, '/', { bearer: credential, agent }).catch(String);
        if (typeof response === 'string') failed.push(response);
        else if (response.status === 200) allowedCount += 1;
        else failed.push(`${response.status} ${response.headers['x-request-id']}`);
        await pause(REQUEST_PAUSE_MS);
      }
    };
    const clients = Array.from({ length: 8 }, poll);
    await eventually(() => allowedCount > 100, 60_000, 'load');
    for (const index of [0, 1]) {
      const before = allowedCount;
      ended.push(halo.servers[index]!);
      t.equal(await replace(site, index), 0);
      await eventually(() => allowedCount > before + 100, 60_000, 'load on the new replica');
    }
    isRunning = false;
    await Promise.all(clients);
    t.strictSame(failed, []);
    if (failed.length > 0) t.comment(traces(failed, [...ended, ...halo.servers], nginx));
  });
}
