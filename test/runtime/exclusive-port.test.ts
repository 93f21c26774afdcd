import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import t from 'tap';
import { listenFailure, proveFreePort } from '#runtime/threads/exclusive-port.js';
import { matches, rejectsWith } from '../fixtures/match.js';

const HOST = '127.0.0.1';

t.test('an automatically chosen port is unused and outside the ephemeral range', async (t) => {
  const first = await proveFreePort(HOST, 0);
  t.ok(first > 1024 && first < 32_768, String(first));
  const server = createServer().listen(first, HOST);
  await once(server, 'listening');
  t.teardown(() => server.close());
  const second = await proveFreePort(HOST, 0);
  t.not(second, first);
  t.ok(second < 32_768, String(second));
});

t.test('a port that is in use is rejected', async (t) => {
  const server = createServer().listen(0, HOST);
  await once(server, 'listening');
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  await rejectsWith(t, proveFreePort(HOST, port), { code: 'port_taken' });
});

t.test('a free port that cannot be bound is reported with the reason', async (t) => {
  const message = 'Cannot listen on 192.0.2.1:80: the address is not available on this machine.';
  await rejectsWith(t, proveFreePort('192.0.2.1', 80), { code: 'port_refused', message });
  const denied = Object.assign(new Error('no'), { code: 'EACCES' });
  matches(t, listenFailure('listen', { host: HOST, port: 80 }, denied), {
    code: 'port_refused',
    message: /permission denied for this port/,
  });
});
