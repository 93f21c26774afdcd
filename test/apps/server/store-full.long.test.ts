/** A server with the file backend gets more holds than fit in its memory. */
import { join } from 'node:path';
import t from 'tap';
import { openBudgets } from '#client/gateway.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import {
  ADMIN_TOKEN,
  eventually,
  HaloServer,
  newInstallation,
} from '../../fixtures/programs/halo-server.js';

keepAlive(t);

const BUDGETS = 'budgets: [{name: b, unit: requests, period: total, limit: 1000000000}]';
/** Two bytes per character, so that few holds fill a small heap. */
const ITEM = { budget: 'b', subject: 'Ж'.repeat(120), amount: 1 };
const SMALL_HEAP = { NODE_OPTIONS: '--max-old-space-size=64' };
/** With 100 holds each, three times what fits in the heap. */
const REQUESTS_MAX = 2_000;

t.test('a full server rejects holds, then usage, serves the rest, and restarts', async (t) => {
  const installation = newInstallation();
  const storage = ['--data-dir', join(installation.directory, 'data')];
  const policy = ['--policy-dir', t.testdir({ 'budgets.yaml': BUDGETS })];
  const spawn = () => HaloServer.spawn(installation, storage, policy, undefined, SMALL_HEAP);
  let server = spawn();
  t.teardown(() => server.stop('SIGKILL'));
  await server.ready();
  const post = (path: string, body: object) => server.admin('POST', `/api/v1/${path}`, body);
  const holdOf = (n: number) => ({ id: `${ITEM.subject}${n}`, items: [ITEM] });
  const used = async () => (await post('budgets/b/check', { subject: ITEM.subject })).json.used;
  let granted = 0;
  for (let sent = 0; sent < REQUESTS_MAX; sent += 1) {
    const holds = Array.from({ length: 100 }, (_, at) => holdOf(granted + at));
    if ((await post('hold-batches', { holds })).status !== 200) break;
    granted += holds.length;
  }
  const full = { status: 503, json: { code: 'store_full' } };
  matches(t, await post('holds', holdOf(granted)), full, `after ${granted} holds`);
  matches(t, await post('holds', holdOf(0)), { json: { allowed: true } }, 'an existing hold stays');
  t.equal(await used(), granted);
  const library = openBudgets({ url: server.url, token: ADMIN_TOKEN, holdTimeoutMs: 5_000 });
  matches(t, await library.hold([ITEM]), { allowed: false, isAway: true });
  const together = [ITEM, { ...ITEM, amount: 2_000_000_000 }];
  matches(
    t,
    await Promise.all(together.map((item) => library.hold([item], { whenAway: 'allow' }))),
    [{ isAway: true }, { allowed: false, refusedBy: [{ budget: 'b' }] }],
    'an over-limit hold is denied even when batched with one over capacity',
  );
  await library.close();
  t.equal(library.counts.counted, 0, 'the gateway queues no release, which would use capacity');
  const metrics = async () => (await fetch(new URL('/metrics', server.metricsUrl))).text();
  await eventually(async () => /^halo_store_fill_ratio 0\.90/m.test(await metrics()), 10_000);

  const at = new Date().toISOString();
  // Gateways that fail open settle hold IDs that were never stored.
  for (let first = granted + 1; first < 1.5 * granted; first += 1_000) {
    const records = Array.from({ length: 1_000 }, (_, n) => {
      return { ...ITEM, amount: 0, at, hold: holdOf(first + n).id };
    });
    await post('usage', { batchId: `n${first}`, records });
  }
  const settling = { batchId: 's', records: [{ ...ITEM, amount: 3, at, hold: holdOf(0).id }] };
  matches(t, await post('usage', settling), { json: { applied: true } }, 'it can be settled');
  // A batch's rejected records are stored with it.
  const large = (n: number) => ({ batchId: `u${n}`, records: Array(1_000).fill({}) });
  let batches = 0;
  while (batches < REQUESTS_MAX && (await post('usage', large(batches))).status === 200)
    batches += 1;
  matches(t, await post('usage', large(batches)), full);
  matches(t, await post('usage', settling), { json: { applied: false } });
  matches(t, await server.admin('PUT', '/api/v1/kill-list/agent/a', { reason: 'r' }), {
    status: 200,
  });

  await server.stop('SIGKILL');
  server = spawn();
  await server.ready();
  matches(t, await post('holds', holdOf(granted)), full);
  t.equal(await used(), granted + 2);
});
