/** What one model call causes in the gateway, and how long its body stays in memory. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { open, PATHS, requestFor } from '../../fixtures/gateway/client.js';
import { eventsFor } from '../../fixtures/gateway/replies.js';
import { MODELS } from '../../fixtures/gateway/site.js';
import { bufferBytes } from '../../fixtures/heap.js';
import { twoProviders } from './fixtures/two-providers.js';

const { site, second, setUp } = await twoProviders(t);
const padding = 'x'.repeat(16_000_000);
const body = Buffer.from(JSON.stringify(requestFor('messages', { stream: true, padding })));
const EVENTS = eventsFor('/messages');

/** Unlike the stand-in, it keeps no body. */
const provider = createServer((request, response) => {
  request.resume().on('end', () => provider.emit('read', response));
});
await once(provider.listen(0, '127.0.0.1'), 'listening');
t.teardown(() => provider.close().closeAllConnections());
const url = `http://127.0.0.1:${(provider.address() as AddressInfo).port}`;

/** Resolves when the provider has read the request. */
async function begin(t: Test, gatewayUrl: string, credential: string) {
  const before = bufferBytes();
  const opened = open(gatewayUrl, credential, { path: PATHS.messages, body });
  const [response] = await once(provider, 'read');
  t.teardown(() => response.end());
  const copies = (): number => Math.abs(Math.round((bufferBytes() - before) / body.length));
  return { opened, response, copies };
}

t.test('with one provider, a large body is released as soon as it is sent', async (t) => {
  const providers = [{ name: 'anthropic', dialect: 'anthropic', url, keyFile: 'key' }];
  const models = MODELS.filter(({ name }) => name === 'claude');
  const gateway = await site.gateway(t, { config: { providers, models } });
  const { credential } = await site.device();
  const { opened, response, copies } = await begin(t, gateway.url, credential);
  t.equal(copies(), 0);
  response.end(EVENTS.join(''));
  t.equal((await (await opened).ended).text, EVENTS.join(''));
});

t.test('with a fallback, one copy stays until the provider’s first output', async (t) => {
  const { gateway, credential } = await setUp(t, url);
  const { opened, response, copies } = await begin(t, gateway.url, credential);
  t.equal(copies(), 1);
  response.write(EVENTS.slice(0, -1).join(''));
  const reply = await opened;
  t.equal(copies(), 0);
  response.end(EVENTS.at(-1));
  t.equal((await reply.ended).outcome, '200');
});

t.test('the fallback receives the whole body', async (t) => {
  const { gateway, credential } = await setUp(t, url);
  const { opened, response } = await begin(t, gateway.url, credential);
  response.end(EVENTS[0]);
  t.equal((await (await opened).ended).outcome, '200');
  t.ok(second.last.json.padding === padding);
  t.equal(second.last.headers['content-length'], String(second.last.body.length));
});

t.test('a known caller’s call takes one admission, one request and one log line', async (t) => {
  const gateway = await site.gateway(t);
  const { credential } = await site.device();
  await gateway.call(credential);
  const paths: string[] = [];
  const onRequest = ({ request }: any): void => void paths.push(request.path);
  subscribe('http.client.request.start', onRequest);
  t.teardown(() => unsubscribe('http.client.request.start', onRequest));
  const callsBefore = site.provider.calls.length;
  const { headers } = await gateway.call(credential);
  const lines = gateway.logs.filter(({ requestId }) => requestId === headers['x-halo-request-id']);
  t.equal(paths.filter((path) => path === '/api/v1/admissions').length, 1);
  t.equal(site.provider.calls.length - callsBefore, 1);
  t.equal(lines.length, 1);
});
