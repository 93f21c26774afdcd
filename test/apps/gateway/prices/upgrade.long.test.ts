/** Price updates under `halo up`, and a return to the last release afterward. */
import { dirname, join } from 'node:path';
import t from 'tap';
import { RELEASE_1_4, testWithRelease } from '#test/apps/server/fixtures/released-build.js';
import { call, PATHS, requestFor } from '#test/fixtures/gateway/client.js';
import { listedModel, priceData } from '#test/fixtures/gateway/price-data.js';
import { WITHIN_MS } from '#test/fixtures/gateway/site.js';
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
