/** The SDK's calls take little storage, and count once across a restore from backup. */
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { openBudgets } from '#client/gateway.js';
import { NumberedIds } from '#runtime/numbered-id.js';
import { systemRandom } from '#runtime/random.js';
import { keepAlive } from '../../fixtures/keep-alive.js';
import { matches } from '../../fixtures/match.js';
import {
  ADMIN_TOKEN,
  eventually,
  HaloServer,
  newInstallation,
} from '../../fixtures/programs/halo-server.js';

keepAlive(t);

const BUDGETS = 'budgets: [{name: b, unit: requests, period: total, limit: 1000}]';
const ITEM = { budget: 'b', subject: 'ann', amount: 1 };
const CALLS = 32;
const TWO_HOURS_LATER = { HALO_TEST_CLOCK: 'true', HALO_CLOCK_OFFSET_MS: '7200000' };

t.test('a batch is deduplicated after its row expires, unless a restore lost it', async (t) => {
  const installation = newInstallation();
  const policy = ['--policy-dir', t.testdir({ 'budgets.yaml': BUDGETS })];
  const folder = (name: string): string => join(installation.directory, name);
  const start = async (name: string, environment = {}): Promise<HaloServer> => {
    const storage = ['--data-dir', folder(name)];
    const started = HaloServer.spawn(installation, storage, policy, undefined, environment);
    t.teardown(() => started.stop('SIGKILL'));
    await started.ready();
    return started;
  };
  let server = await start('data');
  const post = async (path: string, body: object) =>
    (await server.admin('POST', `/api/v1/${path}`, body)).json;
  const sdk = openBudgets({ url: server.url, token: ADMIN_TOKEN, holdTimeoutMs: 30_000 });
  let holdId = '';
  for (let call = 0; call < CALLS; call += 1) {
    const hold = await sdk.hold([ITEM]);
    holdId = hold.id;
    sdk.settle(hold, [ITEM]);
    await sdk.flush();
  }
  const acknowledged = /halo_http_requests_total\{[^}]*usage\/acknowledgments[^}]*"200"/;
  const metrics = async () => (await fetch(`${server.metricsUrl}/metrics`)).text();
  await eventually(async () => acknowledged.test(await metrics()), 30_000, 'the acknowledgment');
  await sdk.close();

  const ids = new NumberedIds(systemRandom);
  const records = [{ ...ITEM, at: new Date().toISOString() }];
  const [saved, lost] = [1, 2].map(() => ({ batchId: ids.next(Date.now()), records }));
  await post('usage', saved!);
  await post('usage/acknowledgments', { batchIds: [saved!.batchId] });
  await server.stop();
  const filter = (path: string): boolean => !path.endsWith('.sock');
  cpSync(folder('data'), folder('backup'), { recursive: true, filter });
  server = await start('data');
  t.strictSame(await post('usage', lost!), { applied: true });
  await server.stop();

  server = await start('backup', TWO_HOURS_LATER);
  t.strictSame(await post('usage/acknowledgments', { batchIds: [lost!.batchId] }), {
    compacted: 0,
  });
  const changed = { ...saved!, records: [...records, ...records] };
  t.strictSame(await post('usage', changed), { applied: false }, 'only its dedup bit remains');
  t.strictSame(await post('usage', lost!), { applied: true });
  matches(t, await post('holds', { id: holdId, items: [ITEM] }), { code: 'hold_mismatch' });
  matches(t, await post('budgets/b/check', { subject: 'ann' }), { used: CALLS + 2 });
});
