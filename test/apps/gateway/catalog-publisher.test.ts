/** A gateway publishes its models to servers of this and the previous release. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { CatalogPublisher } from '#apps/gateway/catalog-publisher.js';
import { readGatewayConfig } from '#apps/gateway/config/config.js';
import { ServerCalls } from '#client/transport/server-calls.js';
import { silentLog } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';

/** Returns the first model of each publication, to a server that rejects those with `field`. */
async function publishedTo(t: Test, entry: string, field: string): Promise<unknown[]> {
  const directory = t.testdir({
    'gateway.yaml': `providers: [{name: a, dialect: anthropic, url: "http://127.0.0.1:1"}]
pricesFile: prices.yaml
models: [${entry}]`,
    'prices.yaml': 'estimates: true',
  });
  const models: unknown[] = [];
  const server = createServer(async (request, response) => {
    const body = await text(request);
    models.push(JSON.parse(body).models[0]);
    response.writeHead(body.includes(field) ? 422 : 200, { connection: 'close' });
    response.end('{"code":"validation_failed"}');
  }).listen(0, '127.0.0.1');
  t.teardown(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const config = await readGatewayConfig(join(directory, 'gateway.yaml'));
  const source = { config, problem: undefined, served: new Set<string>(), failing: [] };
  const calls = new ServerCalls({ url, token: 'token' }, systemClock);
  const publisher = new CatalogPublisher(calls, source, systemClock, silentLog);
  await publisher.start(url);
  publisher.close();
  return models;
}

t.test('a server that rejects estimates receives them as fallback prices', async (t) => {
  matches(t, await publishedTo(t, '{name: claude-opus-5-19, provider: a}', 'estimatedFrom'), [
    { price: { input: 4, source: 'catalog', estimatedFrom: 'claude-opus-5-5' } },
    { price: { input: 4, source: 'fallback', estimatedFrom: undefined } },
  ]);
});

t.test('a server that rejects real names still receives the estimates', async (t) => {
  const entry = '{name: smart, provider: a, providerModel: claude-opus-5-19}';
  matches(t, await publishedTo(t, entry, 'realName'), [
    { realName: 'claude-opus-5-19' },
    { realName: undefined, price: { estimatedFrom: 'claude-opus-5-5' } },
  ]);
});
