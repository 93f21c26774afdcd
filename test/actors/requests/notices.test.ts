/** The backlog that an access-request webhook receives after a long time without one. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { notificationOutbox } from '#actors/requests/delivery.js';
import { NOTICE_KIND } from '#actors/requests/notifications.js';
import { OutboundClient } from '#http/outbound/client.js';
import { silentLog } from '#runtime/log/log.js';
import { systemRandom } from '#runtime/random.js';
import { systemClock } from '#runtime/time/clock.js';
import { CONTROLLER_LEASE } from '#storage/writes/lease-names.js';
import { WebhookReceiver } from '../../fixtures/mocks/webhook-receiver.js';
import { settingsOf } from '../../fixtures/policy-settings.js';
import { eventually } from '../../fixtures/programs/halo-server.js';
import { ModelDatabase } from '../../simulation/model/model-database.js';
import { ModelLeases } from '../../simulation/model/model-leases.js';
import { ModelStore } from '../../simulation/model/model-store.js';

const DAY_MS = 86_400_000;

t.test('a new webhook receives the last 30 days, and older events are dropped', async (t) => {
  const receiver = await WebhookReceiver.start();
  const secretFile = join(t.testdir(), 'secret');
  writeFileSync(secretFile, 'what-the-webhook-is-signed-with-in-tests');
  const database = new ModelDatabase(systemClock, systemRandom);
  const store = new ModelStore(database);
  const documents = [1, 29, 31, 400].map((days) => {
    const at = new Date(Date.now() - days * DAY_MS).toISOString();
    const body = JSON.stringify({ event: 'access-request.approved', at });
    return {
      op: 'put',
      kind: NOTICE_KIND,
      id: `req_${days}.approved`,
      body,
      expiresAtMs: null,
    } as const;
  });
  const position = await store.position();
  await store.commit({ streams: [], position }, () => ({ documents }));

  const claim = { lease: CONTROLLER_LEASE, holder: 'one' };
  const [fence] = await new ModelLeases(database).claim([claim], DAY_MS);
  const stop = new AbortController();
  const webhook = `{url: "${receiver.url}", secretFile: "${secretFile}", allowPrivate: true}`;
  const delivery = notificationOutbox({
    store,
    clock: systemClock,
    random: systemRandom,
    log: silentLog,
    settings: settingsOf({ 'requests.yaml': `requests: []\nwebhook: ${webhook}` }),
    outbound: new OutboundClient(),
    terms: {
      follow: (_lease, work) => {
        const working = work({ fence: fence!, signal: stop.signal, isTrusted: () => true });
        return () => working;
      },
    },
  });
  delivery.begin();
  t.teardown(async () => {
    stop.abort();
    await Promise.all([delivery.end(), receiver.close()]);
  });
  const isDrained = async (): Promise<boolean> =>
    (await store.listDocuments(NOTICE_KIND, '', 10)).length === 0;
  await eventually(isDrained, 20_000, 'no pending notifications');
  t.strictSame(receiver.calls.map(({ headers }) => headers['x-halo-event-id']).sort(), [
    'req_1.approved',
    'req_29.approved',
  ]);
});
