/** The shipped nginx site for gateways and operators, in front of a real HTTP server. */
import { once } from 'node:events';
import t from 'tap';
import { WebSocket } from 'ws';
import { SUBPROTOCOL } from '#actors/gateways/push/frames.js';
import {
  ADMIN_TOKEN,
  DEVICE_ID,
  GATEWAY_TOKEN,
  SCIM_TOKEN,
  startFront,
} from '../fixtures/http/http-front.js';
import { HOST, hasNginx, startNginx, visit } from '../fixtures/http/nginx.js';
import { reportMissing } from '../fixtures/installed.js';
import { matches } from '../fixtures/match.js';

if (!hasNginx()) {
  reportMissing(t, 'nginx');
} else {
  t.test('the admin API and the kill list WebSocket pass through nginx', async (t) => {
    const front = await startFront({ options: { trustedProxies: ['127.0.0.1'] } });
    const replicas = [front.port];
    const nginx = await startNginx({ replicas, application: 0, operators: true, isPatient: true });
    t.teardown(async () => {
      await nginx.stop();
      front.close();
    });
    const many = Object.fromEntries(Array.from({ length: 120 }, (_, n) => [`x-${n}`, 'a']));
    const headers = { ...many, 'x-forwarded-for': '10.9.9.9', 'x-request-id': 'r-1' };
    const path = `/api/v1/devices/${DEVICE_ID}`;
    const readResponse = await visit(nginx, path, { bearer: ADMIN_TOKEN, headers });
    matches(t, readResponse, { status: 200, headers: { 'x-request-id': 'r-1' } });
    matches(t, front.log.lines.at(-1), { client: '127.0.0.1' });
    const revoked = await visit(nginx, `${path}/revoke`, {
      method: 'POST',
      bearer: ADMIN_TOKEN,
      headers: { 'content-type': 'application/json', 'idempotency-key': 'k' },
      body: Buffer.from('{"reason":"lost"}'),
    });
    t.equal(revoked.status, 200);
    matches(t, front.actor.last('revoke')?.payload, {
      reason: 'lost',
      idempotency: { principal: 'admin:root' },
    });

    const scim = (path: string, body: object): ReturnType<typeof visit> =>
      visit(nginx, `/scim/v2/${path}`, {
        method: 'POST',
        bearer: SCIM_TOKEN,
        headers: { 'content-type': 'application/scim+json' },
        body: Buffer.from(JSON.stringify(body)),
      });
    const { id: value } = (await scim('Users', { userName: 'ann' })).json;
    const members = Array(20_000).fill({ value, display: 'Somebody with a name of their own' });
    const group = await scim('Groups', { displayName: 'Everybody', members });
    t.equal(group.status, 201, 'a large SCIM group');

    const url = `wss://127.0.0.1:${nginx.port}/api/v1/kill-list/stream`;
    const tls = { servername: HOST, ca: nginx.certificate };
    const stream = new WebSocket(url, SUBPROTOCOL, {
      ...tls,
      headers: { host: HOST, authorization: `Bearer ${GATEWAY_TOKEN}` },
    });
    t.teardown(() => stream.terminate());
    const [frame] = await once(stream, 'message');
    matches(t, JSON.parse(String(frame)), { type: 'snapshot', version: 7 });
  });
}
