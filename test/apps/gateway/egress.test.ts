/** The CONNECT proxy. Every name resolves to an echo server that this file starts on loopback. */
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { buffer } from 'node:stream/consumers';
import t from 'tap';
import { isAllowed, parseNetwork } from '#http/outbound/networks.js';
import { fastClock } from '../../fixtures/fast-clock.js';
import { call } from '../../fixtures/gateway/client.js';
import { GatewaySite, WITHIN_MS } from '../../fixtures/gateway/site.js';
import { openTunnel } from '../../fixtures/gateway/tunnel.js';
import { eventually, pause } from '../../fixtures/programs/halo-server.js';

const seen = { connections: 0, open: 0, bytes: 0 };
const echo = createServer({ allowHalfOpen: true }, (socket) => {
  seen.connections += 1;
  seen.open += 1;
  socket.on('error', () => undefined).pipe(socket);
  socket.on('data', (chunk) => {
    seen.bytes += chunk.length;
  });
  socket.on('close', () => {
    seen.open -= 1;
  });
});
await once(echo.listen(0, '127.0.0.1'), 'listening');
t.teardown(() => void echo.close());
const { port } = echo.address() as AddressInfo;
const TARGET = `echo.test:${port}`;

const site = await GatewaySite.start(t, {
  'schema.cedarschema': `entity User; entity Agent; entity Host;
action egress appliesTo { principal: [User, Agent], resource: [Host] };`,
  'egress.cedar': `@id("users") permit (principal is User, action, resource is Host);
@id("planner") permit (principal == Agent::"planner", action, resource is Host);
@id("denied") forbid (principal, action, resource == Host::"denied.test:${port}");`,
});
const resolved: string[] = [];
const resolve = async (host: string) => {
  resolved.push(host);
  if (host === 'unknown.test') throw new Error('not found');
  return [{ address: '127.0.0.1', family: 4 }];
};

async function proxy(egress: object, limits = {}) {
  const gateway = await site.gateway(t, { config: { egress }, limits, resolve });
  const { inner } = gateway;
  const url = await inner.egress.listen({ host: '127.0.0.1', port: 0 });
  const open = (credential: string, target = TARGET) =>
    openTunnel(url, target, `Bearer ${credential}`);
  return { url, open, inner, gateway };
}

const privateNetworks = ['127.0.0.1'];
const usual = await proxy(
  { privateNetworks, tunnelsPerCaller: 2 },
  { recheckMs: 100, sweepMs: 50 },
);

t.test('a tunnel carries bytes both ways, also after the client has finished', async (t) => {
  const token = await site.agentToken('planner', { audience: 'halo:egress' });
  const basic = `Basic ${btoa(`agent:${token}`)}`;
  const { outcome, socket } = await openTunnel(usual.url, `ECHO.test.:${port}`, basic);
  t.equal(outcome, '200');
  const sent = randomBytes(4_000_000);
  t.ok(sent.equals(await buffer(socket.end(sent))));
  t.strictSame(resolved, ['echo.test'], 'the name is normalized and resolved once');
  await eventually(() => usual.inner.admission.running === 0, WITHIN_MS);
  const { gateway } = usual;
  t.equal(gateway.metric('halo_gateway_tunnels_total', { outcome: 'ok' }), 1);
  t.equal(gateway.metric('halo_gateway_tunnel_bytes_total'), 2 * sent.length);
  t.equal(gateway.metric('halo_gateway_tunnels_open'), 0);
});

t.test('a slow client receives every byte unchanged', async (t) => {
  const { socket } = await usual.open((await site.device()).credential);
  // More than the kernel can buffer, so the gateway must keep a partly written chunk.
  const sent = randomBytes(48_000_000);
  socket.end(sent);
  let before: number;
  do {
    before = seen.bytes;
    await pause(200);
  } while (seen.bytes > before);
  t.ok(sent.equals(await buffer(socket)));
});

t.test('a rejected tunnel opens no upstream connection', async (t) => {
  const { credential } = await site.device();
  const before = seen.connections;
  t.equal((await openTunnel(usual.url, TARGET, '')).outcome, '407 credential_missing');
  t.equal((await usual.open(await site.agentToken('planner'))).outcome, '407 credential_invalid');
  t.equal((await usual.open(credential, `Denied.test.:${port}`)).outcome, '403 policy_denied');
  t.notOk(resolved.includes('denied.test'));
  t.equal((await usual.open(credential, `unknown.test:${port}`)).outcome, '502 host_unreachable');
  const invalid = ['unknown.test', 'unknown.test:0', 'unknown.test:65536', `a@${TARGET}`];
  for (const target of [...invalid, `https://${TARGET}/`, `écho.test:${port}`]) {
    t.equal((await usual.open(credential, target)).outcome, '400 request_invalid', target);
  }
  t.equal((await call(usual.url, credential)).outcome, '405 method_not_allowed');
  const strict = await proxy({});
  for (const host of ['echo.test', '127.0.0.1', '0x7f.1', '[::ffff:127.0.0.1]']) {
    t.equal((await strict.open(credential, `${host}:${port}`)).outcome, '403 address_denied', host);
  }
  t.equal(seen.connections, before);
});

t.test('only public addresses and listed networks are allowed', async (t) => {
  const denied = ['0.0.0.0', '10.1.2.3', '100.64.0.1', '169.254.1.1', '192.168.0.1', '224.0.0.1'];
  denied.push('::', '::1', 'fd00::1', 'fe80::1', '::ffff:a01:203', '64:ff9b::a01:203', '::a01:203');
  const allowed = (texts: string[], ...networks: string[]) =>
    texts.filter((text) => isAllowed(text, networks.map(parseNetwork) as never));
  t.strictSame(allowed([...denied, '93.184.1.1', '2600::1']), ['93.184.1.1', '2600::1']);
  t.strictSame(allowed(denied, '10.0.0.0/8', 'fd00::/8'), [
    '10.1.2.3',
    'fd00::1',
    '::ffff:a01:203',
  ]);
  t.strictSame(['10.0.0.0/33', '10/8', 'intranet'].filter(parseNetwork), []);
});

t.test('tunnels are limited per caller, and a closed one no longer counts', async (t) => {
  const ann = await site.device();
  const bob = await site.device();
  const first = await usual.open(ann.credential);
  const second = await usual.open(ann.credential);
  t.equal((await usual.open(ann.credential)).outcome, '429 too_many_tunnels');
  const other = await usual.open(bob.credential);
  first.socket.destroy();
  await eventually(() => usual.inner.admission.running === 2, WITHIN_MS);
  const third = await usual.open(ann.credential);
  t.strictSame([other.outcome, third.outcome], ['200', '200']);
  for (const { socket } of [second, other, third]) socket.destroy();
});

t.test('after a kill, no byte passes and no tunnel opens', async (t) => {
  const { user, credential } = await site.device();
  const { socket, closed } = await usual.open(credential);
  socket.write('before');
  await once(socket, 'data');
  await site.kill(t, 'user', user);
  const before = seen.bytes;
  socket.resume().write('after');
  await closed;
  await eventually(() => seen.open === 0, WITHIN_MS);
  t.equal(seen.bytes, before);
  t.equal((await usual.open(credential)).outcome, '403 killed');
});

t.test('a revocation or the idle timeout closes a tunnel', async (t) => {
  const { id, credential } = await site.device();
  const impatient = await proxy({ privateNetworks, idle: '100ms' }, { sweepMs: 20 });
  const idle = await impatient.open(credential);
  const revoked = await usual.open(credential);
  t.strictSame([idle.outcome, revoked.outcome], ['200', '200']);
  for (const { socket } of [idle, revoked]) socket.resume();
  await idle.closed;
  t.notOk(revoked.socket.destroyed);
  await site.server.admin('POST', `/api/v1/devices/${id}/revoke`, { reason: 'lost' });
  await revoked.closed;
});

t.test(
  'an open tunnel delays a shutdown by 25 seconds, not by the whole grace period',
  async (t) => {
    const clock = fastClock(1);
    const { inner } = await site.gateway(t, {
      config: { egress: { privateNetworks } },
      resolve,
      clock,
    });
    const url = await inner.egress.listen({ host: '127.0.0.1', port: 0 });
    const token = await site.agentToken('planner', { audience: 'halo:egress' });
    const { outcome, socket } = await openTunnel(url, TARGET, `Bearer ${token}`);
    t.equal(outcome, '200');
    socket.on('error', () => undefined).resume();
    const stopping = inner.stop(3_600_000);
    clock.advance(25_000);
    await eventually(() => socket.readableEnded || socket.destroyed, WITHIN_MS, 'the tunnel’s end');
    await stopping;
  },
);
