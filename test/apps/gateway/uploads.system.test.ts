/** Uploads that do not finish: their retry, their timeouts, and their effect on other users. */
import { existsSync } from 'node:fs';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { open, requestFor } from '#test/fixtures/gateway/client.js';
import { COST } from '#test/fixtures/gateway/replies.js';
import { MODELS } from '#test/fixtures/gateway/site.js';
import { cuttingProvider, HUGE_TEXT, type OnRequest, serve } from './fixtures/cutting-provider.js';
import { SECOND_COST, twoProviders } from './fixtures/two-providers.js';

const { site, second, setUp } = await twoProviders(t);
const huge = (more: object = {}) => ({ body: requestFor('chat', { user: HUGE_TEXT, ...more }) });
const reset: OnRequest = (request) => request.socket.resetAndDestroy();

t.test('a stale connection is retried once, on a new connection, and charged once', async (t) => {
  const provider = await cuttingProvider(t);
  const { gateway, user, credential } = await setUp(t, provider.url);
  const pooled = new Map<Socket, () => void>();
  provider.onRequest = (request, response) => {
    pooled.set(request.socket, () => serve(request, response));
    if (pooled.size === 3) for (const respond of pooled.values()) respond();
  };
  await Promise.all([1, 2, 3].map(() => gateway.call(credential)));
  provider.onRequest = (request, response) =>
    (pooled.has(request.socket) ? reset : serve)(request, response);
  t.equal((await gateway.call(credential)).status, 200);
  await gateway.settled();
  t.strictSame([provider.requests, second.calls.length], [5, 0]);
  t.strictSame(gateway.inner.failing, []);
  t.equal((await site.spent(user)).used, 4 * COST);

  // This call leaves a connection in the pool for the next one.
  provider.onRequest = serve;
  await gateway.call(credential);
  provider.onRequest = reset;
  t.equal((await gateway.call(credential, huge())).status, 200);
  t.strictSame([provider.requests, second.calls.length], [8, 1], 'a second loss fails over');
});

const tooBusy: OnRequest = (_, response) => response.writeHead(429, { 'retry-after': '60' }).end();
for (const [name, onRequest] of Object.entries({ 'a reset': reset, 'an early 429': tooBusy })) {
  t.test(`${name} during one user’s upload moves no other user`, async (t) => {
    const provider = await cuttingProvider(t);
    const { gateway, user, credential } = await setUp(t, provider.url);
    const other = await site.device();
    provider.onRequest = onRequest;
    t.equal((await gateway.call(credential, huge())).status, 200);
    provider.onRequest = serve;
    t.equal((await gateway.call(other.credential)).status, 200);
    await gateway.settled();
    t.equal((await site.spent(user)).used, SECOND_COST.chat);
    t.equal(second.calls.length, 1);
  });
}

t.test('the stall timeout counts from the connection, during the upload', async (t) => {
  const provider = await cuttingProvider(t);
  const { gateway, credential, skip } = await setUp(t, provider.url);
  provider.onRequest = () => skip(120_000);
  t.equal((await gateway.call(credential, huge({ stream: true }))).status, 200);
  t.equal(second.calls.length, 1);
});

t.test('a client that leaves during the upload ends it, and pays nothing', async (t) => {
  const provider = await cuttingProvider(t);
  const { gateway, user, credential } = await setUp(t, provider.url);
  const leaving = new AbortController();
  provider.onRequest = () => leaving.abort();
  await open(gateway.url, credential, huge(), leaving.signal).catch(() => undefined);
  await gateway.settled();
  t.strictSame(await site.spent(user), { used: 0, held: 0 });
});

t.test('a request that still waits in the kernel has not left', async (t) => {
  const provider = await cuttingProvider(t);
  const providers = [{ name: 'openai', dialect: 'openai', url: `${provider.url}/v1` }];
  const gateway = await site.gateway(t, { config: { providers, models: [MODELS[0]] } });
  provider.onRequest = async (request) => {
    if (request.headers['x-read'] === 'true') request.resume();
    // The kernel is sampled on the real clock, and a dropped call is free for five seconds.
    await sleep(7_000);
    request.socket.resetAndDestroy();
  };
  const body = requestFor('chat', { user: 'word '.repeat(80_000) });
  const isCharged = async (isRead: boolean) => {
    const { user, credential } = await site.device();
    await gateway.call(credential, { body, headers: { 'x-read': String(isRead) } });
    await gateway.settled();
    return (await site.spent(user)).used > 0;
  };
  const reportsQueues = existsSync('/proc/net/tcp');
  t.strictSame(await Promise.all([isCharged(true), isCharged(false)]), [true, !reportsQueues]);
});
