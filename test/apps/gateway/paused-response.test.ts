/** A provider closes its connection while the gateway waits for a slow client. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import t from 'tap';
import { Upstream } from '#apps/gateway/http/upstream.js';

for (const [headers, closing, expected] of [
  [['connection: close', 'content-length: 2'], 'end', 'complete'],
  [['connection: close'], 'end', 'complete'],
  [['content-length: 2'], 'end', 'complete'],
  [['connection: close', 'content-length: 3'], 'end', 'error'],
  [['connection: close'], 'resetAndDestroy', 'error'],
] as const) {
  t.test(`${closing} of a paused response with ${headers.join(', ')}`, async (t) => {
    let provider: Socket;
    const server = createServer((socket) => {
      provider = socket;
      const response = ['HTTP/1.1 200 OK', ...headers, '', '{}'].join('\r\n');
      socket.once('data', () => socket.write(response));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const upstream = new Upstream({ url, key: null, keyHeader: 'authorization' });
    t.teardown(async () => {
      await upstream.close();
      server.close();
    });
    const request = { method: 'GET', url: '/', headers: {}, rawHeaders: [] };
    const forwarded = { path: '/', body: null, credential: 'unused' };
    const outcome = await new Promise((resolve) => {
      upstream.forward(request, forwarded, {
        onHeaders: () => true,
        onData() {
          provider[closing]();
          return false;
        },
        onComplete: () => resolve('complete'),
        onError: () => resolve('error'),
      });
    });
    t.equal(outcome, expected);
  });
}
