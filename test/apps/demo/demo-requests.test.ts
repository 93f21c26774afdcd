/** The requests with which the demo creates its sample data. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t, { type Test } from 'tap';
import { Demo } from '#apps/demo/demo.js';

/** A server that responds with `statuses` in turn, and then repeats the last one. */
async function demoWith(t: Test, ...statuses: number[]) {
  const keys: unknown[] = [];
  const server = createServer(({ headers }, response) => {
    const status = statuses[keys.length] ?? statuses.at(-1) ?? 500;
    keys.push(headers['idempotency-key']);
    response.writeHead(status, { connection: 'close' }).end('{"id":"one"}');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { demo: new Demo(url, { admin: 'token', scim: '' }, ''), keys };
}

const REQUEST = { method: 'POST', url: '/things', body: {} };

t.test('a 503 is retried with the same idempotency key', async (t) => {
  const { demo, keys } = await demoWith(t, 503, 201);
  t.strictSame(await demo.call(REQUEST), { id: 'one' });
  await demo.call(REQUEST);
  t.type(keys[0], 'string');
  t.equal(keys[1], keys[0]);
  t.not(keys[2], keys[0], 'the next request has its own');
});

t.test('a lasting 503 is reported, and another error is not retried', async (t) => {
  const busy = await demoWith(t, 503);
  await t.rejects(busy.demo.call(REQUEST), /returned 503/);
  const invalid = await demoWith(t, 422, 201);
  await t.rejects(invalid.demo.call(REQUEST), /returned 422/);
});
