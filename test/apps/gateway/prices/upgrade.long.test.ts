/** Price updates under `halo up`, and a return to the last release afterward. */
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import t from 'tap';
import {
  RELEASE_1_4,
  RELEASE_1_5,
  testWithRelease,
} from '#test/apps/server/fixtures/released-build.js';
import { call, PATHS, requestFor } from '#test/fixtures/gateway/client.js';
import { listedModel, priceData } from '#test/fixtures/gateway/price-data.js';
import { spawnGateway, WITHIN_MS, writeGatewayFiles } from '#test/fixtures/gateway/site.js';
import { matches } from '#test/fixtures/match.js';
import { eventually } from '#test/fixtures/programs/halo-server.js';
import { NewSetup } from '#test/fixtures/programs/new-setup.js';

const MODEL = 'claude-opus-4-8';

testWithRelease(t, RELEASE_1_4, 'it ignores downloads and status reports', async (t, server) => {
  const released = (name: string): string => join(dirname(server), `${name}.js`);
  const setup = await NewSetup.open(t);
  const current = setup.pathOf;
  setup.pathOf = released;
  await setup.init(['anthropic']);
  setup.pathOf = current;
  const { provider } = setup;
  const original = setup.read('halos/gateway.yaml');
  setup.edit('halos/gateway.yaml', () => `${original}priceUpdates: ${provider.url}/prices\n`);
  const download = provider.next();
  await setup.up();
  // The gateway is ready although its source has not responded.
  (await download).reply(200, priceData(listedModel(MODEL, 1)));
  const { key } = await setup.admin('POST', '/api-keys', { user: 'ann', name: 'app' });
  const send = (more: object) =>
    call(setup.ready.gatewayUrl, key, {
      path: PATHS.messages,
      body: requestFor('messages', { model: MODEL, ...more }),
    });
  t.equal((await send({ service_tier: 'ultrafast' })).status, 403);
  const first = async (list: string) => (await setup.admin('GET', `/catalog/${list}`)).items[0];
  const isReported = async () =>
    (await first('prices'))?.source === 'downloaded' &&
    (await first('rejected-features'))?.name === 'ultrafast';
  await eventually(isReported, WITHIN_MS, 'the status');
  t.equal(await setup.stop('SIGTERM'), 0);

  setup.edit('halos/gateway.yaml', () => original);
  setup.pathOf = released;
  await setup.up();
  t.equal((await send({})).status, 200);
  t.equal(await setup.spent(), 100 * 5 + 20 * 25);
});

testWithRelease(t, RELEASE_1_5, 'it accepts and lists the new reports', async (t, server) => {
  const released = (name: string): string => join(dirname(server), `${name}.js`);
  const setup = await NewSetup.open(t);
  const current = setup.pathOf;
  setup.pathOf = released;
  await setup.init(['anthropic']);
  await setup.up();
  const { provider } = setup;
  provider.onCall = (one) => one.reply(200, priceData(listedModel('claude-opus-9', 1)));
  const { key } = await setup.admin('POST', '/api-keys', { user: 'ann', name: 'app' });
  const { token } = await setup.admin('POST', '/gateways', { name: 'new' });
  const directory = writeGatewayFiles(setup.home, provider.url, {
    models: [{ name: 'claude-*', provider: 'anthropic' }],
    priceUpdates: `${provider.url}/prices`,
  });
  writeFileSync(join(directory, 'token'), token);
  const list = async (name: string) => (await setup.admin('GET', `/catalog/${name}`)).items;
  const prices = async () => (await list('prices')).find((one: any) => one.name === 'new');
  const report = async (path: string) => {
    const gateway = spawnGateway(directory, setup.ready.url);
    t.teardown(() => gateway.stop('SIGKILL'));
    await gateway.ready();
    await call(gateway.url, key, { path });
    const isReported = async () =>
      (await prices())?.source === 'downloaded' &&
      (await list('rejected-features'))[0]?.name === path;
    await eventually(isReported, WITHIN_MS, 'the status');
    return gateway;
  };
  await (await report('/v1/files')).stop('SIGTERM');
  await setup.stop('SIGTERM');

  setup.pathOf = current;
  await setup.up();
  await report('/v1/batches');
  matches(t, await prices(), { checkedAt: /^20/ });
  matches(t, await list('rejected-features'), [{ kind: 'route' }, { kind: 'route' }]);
  await setup.stop('SIGTERM');

  setup.pathOf = released;
  await setup.up();
  matches(t, await prices(), { source: 'downloaded' });
  matches(t, await list('rejected-features'), [
    { kind: 'field', name: '/v1/batches', callers: ['ann'] },
    { kind: 'field', name: '/v1/files', callers: ['ann'] },
  ]);
});
