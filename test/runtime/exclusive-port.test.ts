import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import t from 'tap';
import { claimPort, listenFailure, proveFreePort } from '#runtime/threads/exclusive-port.js';
import { matches, rejectsWith } from '../fixtures/match.js';
import { appliesHere } from '../fixtures/restricted.js';

const HOST = '127.0.0.1';

t.test('an automatically chosen port is unused and outside the ephemeral range', async (t) => {
  const { port: first, release } = await claimPort(HOST, 0);
  release();
  t.ok(first > 1024 && first < 32_768, String(first));
  const server = createServer().listen(first, HOST);
  await once(server, 'listening');
  t.teardown(() => server.close());
  const { port: second, release: releaseSecond } = await claimPort(HOST, 0);
  releaseSecond();
  t.not(second, first);
  t.ok(second < 32_768, String(second));
});

t.test('a port that is in use is rejected', async (t) => {
  const server = createServer().listen(0, HOST);
  await once(server, 'listening');
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  await rejectsWith(t, proveFreePort(HOST, port), { code: 'port_taken' });
  await rejectsWith(t, claimPort(HOST, port), { code: 'port_taken' });
});

t.test('a claimed port is rejected before anything listens on it', async (t) => {
  if (!appliesHere(t, 'a claimed port')) return;
  const first = await claimPort(HOST, 0);
  await rejectsWith(t, claimPort(HOST, first.port), { code: 'port_taken' });
  const other = await claimPort(HOST, 0);
  other.release();
  t.not(other.port, first.port, 'an automatic choice avoids it');
  first.release();
  const again = await claimPort(HOST, first.port);
  again.release();
  t.equal(again.port, first.port, 'it is free after the release');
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
