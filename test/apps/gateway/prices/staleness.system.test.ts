/** Two gateway processes with an outdated catalog, as the overview and the console show them. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { BUNDLED_CATALOG } from '#pricing/catalog-file.js';
import { call, PATHS, requestFor } from '#test/fixtures/gateway/client.js';
import { listedModel, priceData } from '#test/fixtures/gateway/price-data.js';
import { bodyFor } from '#test/fixtures/gateway/replies.js';
import { GatewaySite, spawnPatientGateway, WITHIN_MS } from '#test/fixtures/gateway/site.js';
import { StandIn } from '#test/fixtures/gateway/stand-in.js';
import { hasChromium, startChromium } from '#test/fixtures/http/chromium.js';
import { ConsoleTab } from '#test/fixtures/http/console-tab.js';
import { requireInstalled } from '#test/fixtures/installed.js';
import { matches } from '#test/fixtures/match.js';
import { ADMIN_TOKEN, eventually } from '#test/fixtures/programs/halo-server.js';

const NEW = 'claude-opus-9';
const site = await GatewaySite.start(t);
const mirror = await StandIn.start();
t.teardown(() => mirror.close());
const token = await site.gatewayToken();
const gateways = await Promise.all(
  [1, 2].map(async () => {
    const directory = await site.gatewayFiles({
      models: [{ name: 'claude-*', provider: 'anthropic' }],
    });
    writeFileSync(join(directory, 'prices.yaml'), 'estimates: true');
    writeFileSync(join(directory, 'token'), token);
    const program = spawnPatientGateway(directory, site.server.url);
    t.teardown(() => program.stop('SIGKILL'));
    await program.ready();
    return { path: join(directory, 'gateway.yaml'), program };
  }),
);
const get = async (path: string) => (await site.server.admin('GET', `/api/v1${path}`)).json;
const problem = async () =>
  (await get('/overview')).problems.find(({ code }: any) => code === 'prices_estimated');

function callBoth(credential: string, more: object = {}): Promise<number[]> {
  const sent = { path: PATHS.messages, body: requestFor('messages', { model: NEW, ...more }) };
  return Promise.all(
    gateways.map(async ({ program }) => (await call(program.url, credential, sent)).status),
  );
}

t.test('estimates are reported until both gateways have downloaded the prices', async (t) => {
  const { credential } = await site.device();
  const usage = { input_tokens: 1_000_000, output_tokens: 1 };
  site.provider.onCall = (one) => one.reply(200, { ...bodyFor(one.path), usage });
  const statuses = await callBoth(credential);
  site.provider.onCall = (one) => one.finish();
  await eventually(async () => (await problem()) !== undefined, WITHIN_MS, 'the problem');
  matches(t, await problem(), {
    title: /^100%/,
    detail: /claude-opus-9/,
    nextStep: /priceUpdates/,
  });
  const datedAt = new Date(BUNDLED_CATALOG.publishedAt).toISOString();
  matches(t, (await get('/catalog/prices')).items[0], { source: 'bundled', datedAt });

  const downloads = Promise.all([mirror.next(), mirror.next()]);
  for (const { path } of gateways) {
    const config = JSON.parse(readFileSync(path, 'utf8'));
    writeFileSync(path, JSON.stringify({ priceUpdates: mirror.url, ...config }));
  }
  for (const download of await downloads) {
    statuses.push(...(await callBoth(credential)));
    download.reply(
      200,
      priceData(
        listedModel(NEW, 1),
        listedModel('claude-opus-4-8', 500),
        listedModel('claude-haiku-4-5', 2),
      ),
    );
  }
  const areUpdated = async () => {
    statuses.push(...(await callBoth(credential)));
    const { items } = await get('/catalog/prices');
    return items.filter(({ source }: any) => source === 'downloaded').length === 2;
  };
  await eventually(areUpdated, WITHIN_MS, 'the downloads');
  t.strictSame(new Set(statuses), new Set([200]));

  const later = await site.device();
  await callBoth(later.credential);
  await eventually(async () => (await site.spent(later.user)).held === 0, WITHIN_MS, 'the usage');
  t.equal((await site.spent(later.user)).used, 2 * (100 * 1 + 20 * 20));
  await eventually(async () => (await problem()) === undefined, WITHIN_MS, 'the problem’s end');
  const isAudited = async () =>
    JSON.stringify(await get('/audit?kind=config.changed')).includes(`downloaded anthropic/${NEW}`);
  await eventually(isAudited, WITHIN_MS, 'the audit event');
  const events = JSON.stringify(await get('/audit?kind=config.changed'));
  matches(t, events, /input \$1 -> \$2, output \$5 -> \$20/);
  matches(t, events, /"before":"input 1, output 5,/);
  matches(t, events, /"after":"input 2, output 20,/);
});

t.test('the System screen shows the catalog and the rejected features', async (t) => {
  if (!requireInstalled(t, 'chromium', hasChromium())) return;
  const { credential } = await site.device('ann');
  for (const more of [{ tools: [{ type: 'web_fetch_20260318' }] }, { service_tier: '<b>' }]) {
    t.strictSame(await callBoth(credential, more), [403, 403]);
  }
  const chromium = await startChromium([], 0);
  t.teardown(() => chromium.stop());
  const tab = await ConsoleTab.open(chromium, site.server.url);
  await tab.load('/system');
  await tab.page.getByLabel('Admin token').fill(ADMIN_TOKEN);
  await tab.page.keyboard.press('Enter');
  await tab.sees('(invalid name)');
  t.match(await tab.row('web_fetch').textContent(), /claude-opus-9.*ann.*providerTools/s);
  await tab.page.getByText('Skipped prices').first().click();
  await tab.sees('changes from $5 to $500');
  t.strictSame(await tab.accessibilityFindings(), []);
  t.strictSame(tab.faults, []);
  await tab.close();
});

t.test('a process that stops is no longer listed', async (t) => {
  await gateways[0]!.program.stop('SIGTERM');
  t.equal((await get('/catalog/prices')).items.length, 1);
});
