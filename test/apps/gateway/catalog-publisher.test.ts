/** A gateway publishes its models to servers of this and the previous release. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { CatalogPublisher } from '#apps/gateway/catalog-publisher.js';
import { readGatewayConfig } from '#apps/gateway/config/config.js';
import { silentLog } from '#runtime/log/log.js';
import { systemClock } from '#runtime/time/clock.js';
import { matches } from '../../fixtures/match.js';

t.test('a server that rejects estimates receives them as fallback prices', async (t) => {
  const directory = t.testdir({
    'gateway.yaml': `providers: [{name: a, dialect: anthropic, url: "http://127.0.0.1:1"}]
pricesFile: prices.yaml
models: [{name: claude-opus-5-19, provider: a}]`,
    'prices.yaml': 'estimates: true',
  });
  const prices: unknown[] = [];
  const server = createServer(async (request, response) => {
    const [{ price }] = JSON.parse(await text(request)).models;
    prices.push(price);
    response.writeHead('estimatedFrom' in price ? 422 : 200, { connection: 'close' });
    response.end('{"code":"validation_failed"}');
  }).listen(0, '127.0.0.1');
  t.teardown(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const config = await readGatewayConfig(join(directory, 'gateway.yaml'));
  const source = { config, problem: undefined, served: new Set<string>(), failing: [] };
  const publisher = new CatalogPublisher({ url, token: 'token' }, source, systemClock, silentLog);
  await publisher.start(url);
  publisher.close();
  matches(t, prices, [
    { input: 4, source: 'catalog', estimatedFrom: 'claude-opus-5-5' },
    { input: 4, source: 'fallback', estimatedFrom: undefined },
  ]);
});
