/** How the portable front end closes a connection after invalid input. */
import { setTimeout as pause } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { chooseFront } from '#http/front/choose-front.js';
import { until } from '../../fixtures/http/http-front.js';
import { headOf, WireClient } from '../../fixtures/http/wire-client.js';
import { bytesOf, ProbeServer } from './fixtures/probe-server.js';

/** More than a client that does not read takes in, and less than the kernel's buffers hold. */
const RESPONSE_BYTES = 512 * 1024;
/** Longer than a reset takes on loopback. */
const RESET_MS = 50;
const WITHOUT_HOST = 'POST /echo HTTP/1.1\r\nX-Request-Id: second\r\nContent-Length: 4\r\n\r\n';
const INVALID = {
  'no Host header': WITHOUT_HOST,
  'an invalid chunk size': `${headOf('POST /echo', 'Transfer-Encoding: chunked')}~~\r\n`,
  'an invalid length': headOf('POST /echo', 'Content-Length: -1'),
};

async function start(t: Test): Promise<{ probe: ProbeServer; client: WireClient }> {
  const probe = await ProbeServer.start(chooseFront('portable'));
  const client = await WireClient.connect(probe.port);
  t.teardown(() => {
    client.destroy();
    probe.close();
  });
  return { probe, client };
}

for (const [name, request] of Object.entries(INVALID)) {
  t.test(`input after a request with ${name} does not destroy an earlier response`, async (t) => {
    const { probe, client } = await start(t);
    client.socket.pause();
    client.write(headOf(`GET /bytes?size=${RESPONSE_BYTES}`, 'X-Request-Id: first') + request);
    await until(() => probe.events.includes('sent first'));
    for (const piece of ['ab', 'cd', headOf('DELETE /bytes', 'X-Request-Id: third')]) {
      await pause(RESET_MS);
      client.write(piece);
    }
    client.socket.resume();
    t.ok((await client.next())?.body.equals(bytesOf(RESPONSE_BYTES)), 'the response is whole');
    t.equal((await client.next())?.status, 400);
    await until(() => probe.metrics.connections === 0);
    t.strictSame(probe.events, ['began first', 'sent first'], 'no later request is served');
  });
}

t.test('a rejected client that never closes its side is disconnected', async (t) => {
  const { probe, client } = await start(t);
  client.socket.pause();
  client.write(`${WITHOUT_HOST}abcd`);
  await until(() => probe.metrics.connections === 1);
  await until(() => probe.metrics.connections === 0, 30_000);
  client.socket.resume();
  t.equal((await client.next())?.status, 400);
});
