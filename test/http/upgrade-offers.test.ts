/** Offers to upgrade that the server declines, or that arrive before the previous response. */
import t, { type Test } from 'tap';
import { STREAM_PATH } from '#actors/gateways/push/routes.js';
import { call, rawRequest } from '../fixtures/http/http-client.js';
import { ADMIN_TOKEN, DEVICE_ID, type Front, startFront } from '../fixtures/http/http-front.js';
import { matches } from '../fixtures/match.js';

/** What Java's HttpClient and `curl --http2` send over plain HTTP. */
const H2C = { connection: 'Upgrade, HTTP2-Settings', upgrade: 'h2c', 'http2-settings': '' };
const HEALTH = 'GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n';

async function start(t: Test): Promise<Front> {
  const front = await startFront();
  t.teardown(() => front.close());
  return front;
}

t.test('a request that offers h2c keeps its body', async (t) => {
  const front = await start(t);
  const sent = { bearer: ADMIN_TOKEN, headers: H2C, body: { overlapSeconds: 0 } };
  const { status } = await call(front.url, 'POST', `/api/v1/devices/${DEVICE_ID}/rotate`, sent);
  t.equal(status, 200);
  matches(t, front.actor.last('rotate')?.payload, { overlapSeconds: 0 });
});

t.test('an upgrade that is pipelined behind a request does not end the thread', async (t) => {
  const front = await start(t);
  for (const path of ['/healthz', STREAM_PATH]) {
    const upgrade =
      `GET ${path} HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n` +
      'Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n';
    const { text, closed } = await rawRequest(front.port, HEALTH + upgrade);
    t.ok(closed || text.startsWith('HTTP/1.1 200 '), `${path} is served or disconnected`);
    t.equal((await call(front.url, 'GET', '/healthz')).status, 200);
  }
});
