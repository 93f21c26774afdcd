/** The shipped agent sites of nginx, Caddy and Traefik in front of a real server. */

import { join } from 'node:path';
import t from 'tap';
import { claimsOf, exchangeForm, MODELS } from '../fixtures/agents/issuer.js';
import { exchanged } from '../fixtures/agents/site.js';
import { commandBody, jobSite, jobToken, runClaims } from '../fixtures/hooks/jobs.js';
import { MockUpstream } from '../fixtures/http/proxy-upstreams.js';
import { requireInstalled } from '../fixtures/installed.js';
import { HaloServer, newInstallation } from '../fixtures/programs/halo-server.js';
import { PROXIES, send } from './fixtures/proxies.js';

const installation = newInstallation();
const site = jobSite(installation.directory);
const storage = ['--data-dir', join(installation.directory, 'data')];
const server = await HaloServer.start(installation, storage, site.options);
const application = await MockUpstream.start();
t.teardown(() => Promise.all([server.stop('SIGKILL'), application.stop()]));
const ports = { halos: Number(new URL(server.url).port), application: application.port };
const FORGED = ['X-Halo-Agent: admin', 'X-Halo-User: ann', 'X-Halo-Root: x', 'X_Halo_Agent: admin'];

const identity = (): unknown =>
  application.requests
    .at(-1)
    ?.headers.filter(([name]) => /halo|authorization/.test(name))
    .sort();

for (const [name, isInstalled, start] of PROXIES) {
  t.test(`${name} discards forged headers and audiences`, async (t) => {
    if (!requireInstalled(t, name, isInstalled)) return;
    const proxy = await start(t, 'agents', ports);
    const form = String(new URLSearchParams(exchangeForm(await site.cluster.token('planner'))));
    const type = 'Content-Type: application/x-www-form-urlencoded';
    const issued = await send(
      proxy,
      'POST /oauth/token',
      [type, `Content-Length: ${form.length}`],
      form,
    );
    t.equal(issued.status, 200, issued.text);
    const token = /"access_token":"([^"]+)"/.exec(issued.text)?.[1] ?? '';
    const visit = async (path: string, bearer: string) =>
      (await send(proxy, `GET ${path}`, [`Authorization: Bearer ${bearer}`, ...FORGED])).status;

    t.equal(await visit('/tools?page=2', token), 200);
    t.strictSame(identity(), [
      ['x-halo-agent', 'planner'],
      ['x-halo-root', claimsOf(token).jti],
    ]);
    const other = exchangeForm(await site.cluster.token('planner'), { audience: MODELS });
    const forModels = await exchanged(server, other);
    for (const path of ['/', `/?audience=${MODELS}`, `/a&audience=${MODELS}`]) {
      t.equal(await visit(path, forModels), 403, path);
    }
    t.equal((await send(proxy, 'GET /', FORGED)).status, 401);
    await server.admin('PUT', `/api/v1/revocations/${claimsOf(token).jti}`, { reason: 'Leaked.' });
    t.equal(await visit('/', token), 403);
  });

  t.test(`${name} passes the calls of a job’s hook, and no approver’s`, async (t) => {
    if (!requireInstalled(t, name, isInstalled)) return;
    const proxy = await start(t, 'agents', ports);
    const claims = { ...runClaims(name), repository: 'a'.repeat(200), actor: 'b'.repeat(200) };
    const token = await jobToken(server, site, claims);
    const call = (route: string, body = '') => {
      const content = ['Content-Type: application/json', `Content-Length: ${body.length}`];
      return send(proxy, route, [`Authorization: Bearer ${token}`, ...(body ? content : [])], body);
    };
    const large = JSON.stringify(commandBody('terraform apply')) + ' '.repeat(1_500_000);
    const held = await call('POST /api/v1/hooks/calls', large);
    const ref = /"approval":"([^"]+)"/.exec(held.text)?.[1];
    t.equal((await call('GET /api/v1/hooks')).status, 200);
    t.equal((await call(`GET /api/v1/decisions/${ref}`)).status, 200);
    t.equal((await call(`POST /api/v1/hooks/calls/${ref}/cancel`, '{}')).status, 200);
    t.equal((await send(proxy, 'GET /api/v1/halod', [])).status, 200);
    const approval = await call(`POST /api/v1/decisions/${ref}/approve`, '{}');
    t.equal(approval.status, 403, 'it belongs to the application, which needs another audience');
  });
}

t.test('the device site of Caddy enrolls a device without an Idempotency-Key', async (t) => {
  const [name, isInstalled, start] = PROXIES[1]!;
  if (!requireInstalled(t, name, isInstalled)) return;
  const { token } = (await server.admin('POST', '/api/v1/enrollment-tokens', { user: 'ann' })).json;
  const body = JSON.stringify({ token, name: 'laptop', platform: 'linux' });
  const headers = ['Content-Type: application/json', `Content-Length: ${body.length}`];
  const proxy = await start(t, 'devices', ports);
  t.equal((await send(proxy, 'POST /api/v1/enroll', headers, body)).status, 201);
});
