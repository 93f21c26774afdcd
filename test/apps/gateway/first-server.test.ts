/** Which responses from a server's `/readyz` let a starting gateway become ready. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { OutageWatch } from '#apps/gateway/admission/outage-watch.js';
import { silentLog } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import { until } from '../../fixtures/http/http-front.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { rejectsWith } from '../../fixtures/match.js';

keepAlive(t);

type Reply = readonly [status: number, body: object];
const READY: Reply = [200, { status: 'ready' }];
const UNREADY: Reply = [503, { reasons: ['no policy has been loaded yet'] }];

/** Sends the replies in order, and then repeats the last. */
async function startServer(t: Test, ...replies: Reply[]) {
  const server = { url: '', probes: 0 };
  const http = createServer((_request, response) => {
    const [status, body] = replies[server.probes] ?? replies.at(-1)!;
    server.probes += 1;
    response.writeHead(status).end(JSON.stringify(body));
  });
  await once(http.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => http.close().closeAllConnections());
  server.url = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
  return server;
}

function watchOf(t: Test, ...servers: { url: string }[]): OutageWatch {
  const urls = servers.map(({ url }) => url);
  const watch = new OutageWatch(urls, systemClock, silentLog);
  t.teardown(() => watch.close());
  return watch;
}

t.test('it waits while the server is unready, or its proxy cannot reach it', async (t) => {
  const server = await startServer(t, UNREADY, [502, {}], READY);
  await watchOf(t, server).firstServer();
  t.equal(server.probes, 3);
});

t.test('one ready server among several is enough', async (t) => {
  const servers = [await startServer(t, UNREADY), await startServer(t, READY)];
  await watchOf(t, ...servers).firstServer();
  t.strictSame(
    servers.map(({ probes }) => probes),
    [1, 1],
  );
});

t.test('it does not wait for disk space, or for a proxy that hides the probe', async (t) => {
  const replies: Reply[] = [
    [503, { condition: 'disk_full' }],
    [401, {}],
    [404, {}],
  ];
  for (const reply of replies) {
    const server = await startServer(t, reply, READY);
    await watchOf(t, server).firstServer();
    t.equal(server.probes, 1, `status ${reply[0]}`);
  }
});

t.test('after an early call has found an outage, it waits for that to end too', async (t) => {
  const server = await startServer(t, ...Array<Reply>(10).fill(UNREADY), READY);
  const watch = watchOf(t, server);
  watch.suspect();
  await until(() => !watch.isUp);
  await watch.firstServer();
  t.equal(watch.isUp, true);
});

t.test('closing ends the wait', async (t) => {
  const watch = watchOf(t, await startServer(t, UNREADY));
  const waiting = watch.firstServer();
  watch.close();
  await rejectsWith(t, waiting, { name: 'AbortError' });
});
